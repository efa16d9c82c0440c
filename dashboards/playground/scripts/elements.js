// Makes elements of HTML and SVG, and menus.

export function element(tag, attributes = {}, ...content) {
    return filled(document.createElement(tag), attributes, content);
}

export function svg(tag, attributes = {}, ...content) {
    return filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, content);
}

function filled(made, attributes, content) {
    for (const [key, value] of Object.entries(attributes)) {
        made.setAttribute(key, value);
    }
    made.append(...content);
    return made;
}

export function button(name, action, attributes = {}) {
    const made = element("button", { type: "button", ...attributes }, name);
    made.onclick = action;
    return made;
}

// Open a menu next to a click in a drawing, or else below the element that was clicked. A button in
// the menu closes it.
export function openMenu(root, event, entries) {
    closeMenu(root);
    const { left, top, height } = event.target.getBoundingClientRect();
    const menu = element("div", { class: "menu", role: "group" }, ...entries);
    const opener = document.activeElement;
    menu.close = () => {
        menu.remove();
        opener.focus({ preventScroll: true });
    };
    menu.addEventListener("click", ({ target }) => target.matches("button") && closeMenu(root), true);
    root.append(menu);
    const isDrawn = event.target instanceof SVGElement && event.clientX;
    const x = Math.min(isDrawn ? event.clientX : left, innerWidth - menu.offsetWidth - 8);
    const y = Math.min(isDrawn ? event.clientY : top + height + 4, innerHeight - menu.offsetHeight - 8);
    menu.style.cssText = `left:${Math.max(8, x)}px;top:${Math.max(8, y)}px`;
    menu.querySelector("button, input").focus();
}

export function closeMenu(root) {
    root.querySelector(".menu")?.close();
}
