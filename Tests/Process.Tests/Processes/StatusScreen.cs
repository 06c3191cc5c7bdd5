using System.Text.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests.Processes;

/// <summary>Reads the status page as a visitor does: a card by its title, and a value by the heading above it.</summary>
internal sealed class StatusScreen(Browser page, string? pictures)
{
    private const int Desktop = 1280, Phone = 390;

    public Browser Page => page;

    /// <summary>Clicks the first link or button with a text.</summary>
    public Task FollowAsync(string text) => Eventually.Holds($"the page has the link {text}", async () => await page.EvaluateAsync($$"""
        [...document.querySelectorAll('a, button')].filter(e => e.textContent === '{{text}}').slice(0, 1).map(e => e.click()).length
        """) == "1");

    /// <summary>The rows of a card's table, each with the values of some columns. Numbers lose their separators.</summary>
    public async Task<string[]> RowsAsync(string card, params string[] headings) =>
        JsonSerializer.Deserialize<string[]>(await page.EvaluateAsync($$"""
            {
              const title = [...document.querySelectorAll('h2')].find(e => e.textContent === '{{card}}');
              const [head, ...rows] = title?.closest('section').querySelector('table')?.rows ?? [];
              const column = heading => [...head.cells].findIndex(cell => cell.textContent === heading);
              const values = row => {{JsonSerializer.Serialize(headings)}}.map(heading => row.cells[column(heading)].textContent);
              JSON.stringify(rows.map(row => values(row).join(' ').replace(/(?<=\d),(?=\d)/g, '')));
            }
            """))!;

    /// <summary>The value below a label.</summary>
    public Task<string> FactAsync(string label) => page.EvaluateAsync(
        $"[...document.querySelectorAll('dt')].find(e => e.textContent === '{label}')?.nextElementSibling.textContent");

    /// <summary>The visible text of all elements that match.</summary>
    public Task<string> TextAsync(string selector) =>
        page.EvaluateAsync($"[...document.querySelectorAll('{selector}')].map(e => e.innerText ?? e.textContent).join(' ')");

    public Task ShowsAsync(string selector, string text) => Eventually.Holds($"{selector} shows {text}", async () =>
        (await TextAsync(selector)).Contains(text, StringComparison.Ordinal) ? true : throw Eventually.NotYet(await TextAsync("main")));

    /// <summary>Waits until a table has exactly the expected rows, in any order.</summary>
    public Task AgreesAsync(string card, string[] headings, Func<Task<IEnumerable<string>>> expect) =>
        Eventually.Holds($"the table {card} has the expected rows", async () =>
        {
            string expected = string.Join('\n', (await expect()).Order(StringComparer.Ordinal));
            string shown = string.Join('\n', (await RowsAsync(card, headings)).Order(StringComparer.Ordinal));
            return shown.Length > 0 && shown == expected ? true : throw Eventually.NotYet($"Expected:\n{expected}\nShown:\n{shown}");
        });

    /// <summary>Checks that the page fits a phone. With a folder for pictures, photographs a dark phone and a light desktop.</summary>
    public async Task LookAsync(string name)
    {
        await ShowAsync($"{name}-phone.png", Phone, isDark: true);
        Assert.Equal($"{Phone}", await page.EvaluateAsync("document.documentElement.scrollWidth"));
        await ShowAsync($"{name}.png", Desktop, isDark: false);
    }

    private Task ShowAsync(string file, int width, bool isDark) =>
        pictures is null ? page.EmulateAsync(width, isDark) : page.SavePictureAsync(Path.Combine(pictures, file), width, isDark);
}
