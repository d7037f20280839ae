global using System.Collections.Immutable;
global using System.CommandLine;
global using System.Diagnostics;
global using System.Globalization;
global using System.Text.Json;
global using System.Text.RegularExpressions;
