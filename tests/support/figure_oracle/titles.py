"""Draw titles for the names of a study or a figure. Each is written down with what a reader must see."""

SHOWN = {
    r"Rate $\lambda$ (h$^{-1}$)": "Rate λ (h⁻¹)",
    r"Spread $R_0$": "Spread R₀",
    r"Weight $\beta$": "Weight β",
    r"$\alpha$ blend": "α blend",
    r"Fee ($) at $\mu$": "Fee ($) at μ",
    r"Path C:\new at $\tau$": r"Path C:\new at τ",
} | {
    title: title
    for title in (
        "Price ($)",
        "From $5 to $10",
        "US$",
        r"Odd $\nonsense$",
        r"Either\or",
        r"Top\n10",
        "<b>Bold</b> & co",
        "A &amp; B",
        "*Stars* `x`",
        "Kept ${seed}",
        "{Braces} 100%",
        "_Hidden",
        "Snake_case #1",
        'Say "when"',
        "Women's wing",
        "Note: urgent",
        "Come, then go",
        "Größe (µm)",
        "Waiting room",
        "Patients seen within four hours",
    )
}
"""No title is part of another, nor has a name of the study in it."""
ROLES = {"x", "y", "color"}
SHOWN[""] = ""


def draw_titles(rng, keys, taken=()):
    """Return a title for some of the keys. All differ from each other, and from those that are `taken`."""
    free = [title for title in SHOWN if title and title not in taken]
    rng.shuffle(free)
    chosen = [key for key in dict.fromkeys(keys) if rng.random() < 0.55]
    return dict(zip(chosen, free, strict=False))


def keys_of_values(rng, name, levels):
    """Return the keys for up to two values of a factor. A part has two spellings."""
    chosen = rng.sample(levels, min(len(levels), rng.choice([0, 1, 1, 2])))
    return [level if name == "part" and len(level) % 2 else f"{name}={level}" for level in chosen]
