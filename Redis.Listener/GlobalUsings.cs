global using OrleansKv.Redis.Commands;
global using OrleansKv.Redis.Commands.Scripts;
global using OrleansKv.Redis.Commands.Table;
global using OrleansKv.Redis.Commands.Text;
global using OrleansKv.Redis.Commands.Values;
