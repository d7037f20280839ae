using System.CommandLine.Help;
using OrleansKv.Client.Api.Health;
using OrleansKv.Client.Api.Hosting;

if (args is not [HealthCommand.Name, .. var rest]) return await FrontDoorApplication.RunAsync(args, Console.Out, Console.Error);
var health = HealthCommand.Create(Console.Error);
health.Options.Add(new HelpOption());
return await health.Parse(rest).InvokeAsync();
