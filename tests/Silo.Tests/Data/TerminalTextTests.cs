using System.Globalization;
using System.Text.Json;
using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Silo.Data;

/// <summary>Text of users on a terminal.</summary>
public sealed class TerminalTextTests
{
    [Theory]
    [InlineData("plain, café, 日本語, 👩‍🔬", "plain, café, 日本語, 👩‍🔬")]
    [InlineData("red\u001b[31m", @"red\x1b[31m")]
    [InlineData("a\nb\tc\rd", @"a\nb\tc\rd")]
    [InlineData("\u009b2J", @"\x9b2J")]
    [InlineData("abc\u202egnp.exe", @"abc\u{202e}gnp.exe")]
    public void What_would_steer_the_terminal_is_shown_as_an_escape(string text, string shown) =>
        Assert.Equal(shown, TerminalText.OneLine(text));

    [Fact]
    public void A_value_keeps_its_lines_and_tabs_and_nothing_else() =>
        Assert.Equal("a\nb\tc\n" + @"\x07", TerminalText.Lines("a\r\nb\tc\n\a"));

    [Fact]
    public void Half_a_character_is_shown_as_none() => Assert.Equal(@"half \u{fffd} of it", TerminalText.OneLine("half \ud83d of it"));

    [Fact]
    public void Whatever_the_text_is_no_control_character_comes_through() =>
        Prop.ForAll(ArbMap.Default.ArbFor<string>().Filter(static text => text is not null), static text =>
        {
            Assert.DoesNotContain(TerminalText.OneLine(text), IsSteering);
            Assert.DoesNotContain(TerminalText.Lines(text), static c => c is not ('\n' or '\t') && IsSteering(c));
        }).QuickCheckThrowOnFailure();

    [Fact]
    public void Json_is_escaped_and_means_the_same()
    {
        const string text = "\u202e\u0085 é";
        var json = TerminalText.Json($"[\"{text}\"]");
        Assert.DoesNotContain(json, IsSteering);
        Assert.Equal(text, JsonDocument.Parse(json).RootElement[0].GetString());
    }

    [Theory]
    [InlineData("users", "users")]
    [InlineData("it's $HOME", @"'it'\''s $HOME'")]
    [InlineData("", "''")]
    public void A_command_to_copy_has_its_words_in_quotes_where_a_shell_needs_them(string text, string word) =>
        Assert.Equal(word, ShellText.Of(text));

    private static bool IsSteering(char c) => char.IsControl(c) || CharUnicodeInfo.GetUnicodeCategory(c) is UnicodeCategory.LineSeparator;
}
