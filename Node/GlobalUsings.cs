global using System.Collections.Immutable;
global using System.Globalization;
global using System.Net;
global using Microsoft.AspNetCore.Connections;
global using Orleans.Configuration;
