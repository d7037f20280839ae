namespace Orleans.Timers;

/// <summary>A reminder service. The engine has none: a node brings its own, as in production.</summary>
public interface IReminderRegistry;
