// What the administration does with script, beside what app.js does on all pages.

/** <tv-pick label="…"> is a box that picks all others of its form. */
customElements.define("tv-pick", class extends HTMLElement {
  connectedCallback() {
    const all = document.createElement("input");
    all.type = "checkbox";
    all.setAttribute("aria-label", this.getAttribute("label"));
    const others = () => [...this.closest("form").querySelectorAll("tbody input[type=checkbox]")];
    all.addEventListener("change", () => others().forEach((box) => (box.checked = all.checked)));
    this.closest("form").addEventListener("change", () => (all.checked = others().every((box) => box.checked)));
    this.replaceChildren(all);
  }
});
