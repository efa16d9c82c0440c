"""Measures the contrast of the text on a page."""

LOWEST_CONTRAST = """() => {
    const rgba = colour => {
        const [red, green, blue, opacity = 1] = colour.match(/[\\d.]+/g).map(Number);
        const unit = colour.startsWith("color(") ? 255 : 1; // Mixed colours have shares.
        return { channels: [red, green, blue].map(each => each * unit), opacity };
    };
    const luminance = channels => {
        const [red, green, blue] = channels.map(each => each / 255).map(
            each => each <= 0.03928 ? each / 12.92 : ((each + 0.055) / 1.055) ** 2.4);
        return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
    };
    const ground = element => {
        if (!element) return [255, 255, 255];
        const { channels, opacity } = rgba(getComputedStyle(element).backgroundColor);
        if (opacity === 1) return channels;
        const below = ground(element.parentElement);
        return channels.map((each, index) => opacity * each + (1 - opacity) * below[index]);
    };
    const contrast = element => {
        const ink = luminance(rgba(getComputedStyle(element).color).channels);
        const paper = luminance(ground(element));
        return (Math.max(ink, paper) + 0.05) / (Math.min(ink, paper) + 0.05);
    };
    const says = element => [...element.childNodes].some(
        node => node.nodeType === Node.TEXT_NODE && node.data.trim());
    const lettered = [...document.querySelectorAll("#page *:not(svg *)")].filter(
        element => says(element) && element.checkVisibility());
    return lettered.map(element => [contrast(element), element.textContent]).sort(
        ([one], [other]) => one - other)[0];
}"""
"""Returns the lowest contrast of a text on the page, as defined by WCAG 2.2, and the text."""
