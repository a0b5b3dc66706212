// The editor of the webmail: what stands in the text field, with formatting. The server tidies whatever comes in and goes out.
import { say } from "asset:app.js";
import { splitQuotesOnEnter } from "asset:blockquote.js";

const run = (command, value) => document.execCommand(command, false, value);

const widest = 1600, smallFile = 300e3; // of a picture in the text: pixels, bytes

// pictureOf is a file as a data: URL. A photo is scaled down.
async function pictureOf(file) {
  const bitmap = await createImageBitmap(file);
  if (file.size > smallFile || !/^image\/(png|jpeg|gif|webp)$/.test(file.type)) {
    const scale = Math.min(1, widest / Math.max(bitmap.width, bitmap.height));
    const canvas = new OffscreenCanvas(bitmap.width * scale, bitmap.height * scale);
    const pen = Object.assign(canvas.getContext("2d"), { fillStyle: "white" });
    pen.fillRect(0, 0, canvas.width, canvas.height);
    pen.drawImage(bitmap, 0, 0, canvas.width, canvas.height);
    file = await canvas.convertToBlob({ type: "image/jpeg", quality: 0.88 });
  }
  const reader = new FileReader();
  await new Promise((done) => ((reader.onloadend = done), reader.readAsDataURL(file)));
  return reader.result;
}

/**
 * Turns the pictures that the browser itself has inserted into data: URLs. WebKit gives them blob: URLs, which only this page can read.
 * @param {HTMLElement} paper
 * @param {string} problem is said of a file that is no picture
 */
async function embedPictures(paper, problem) {
  for (const image of paper.querySelectorAll('img[src^="blob:"]')) {
    try {
      image.src = await pictureOf(await (await fetch(image.src)).blob());
    } catch {
      image.remove();
      say(problem);
    }
    paper.dispatchEvent(new Event("input", { bubbles: true }));
  }
}

/** Moves a caret at the end of a link behind the link. Firefox would add the next words to it. */
function leaveLink() {
  const link = around("a"), selection = getSelection();
  if (!link || !selection.isCollapsed) return;
  const rest = new Range();
  rest.setStart(selection.focusNode, selection.focusOffset);
  rest.setEndAfter(link);
  if (!rest.toString()) selection.setPosition(rest.endContainer, rest.endOffset);
}

// around is the element of a kind that has the caret in it.
function around(name) {
  const node = getSelection().anchorNode;
  return (node?.closest ? node : node?.parentElement)?.closest(".paper " + name);
}
const cell = () => around(":is(td, th)");
const emptyCell = "<td><br></td>", emptyRow = (cells) => `<tr>${emptyCell.repeat(cells)}</tr>`;
const column = () => [...around("table").rows].flatMap((row) => row.cells[cell().cellIndex] ?? []);
const tables = {
  table() {
    run("insertHTML", `<table id="fresh">${emptyRow(2).repeat(2)}</table><div><br></div>`);
    const table = document.getElementById("fresh");
    table.removeAttribute("id");
    getSelection().setPosition(table.rows[0].cells[0], 0);
  },
  addRow: () => around("tr").insertAdjacentHTML("afterend", emptyRow(around("tr").cells.length)),
  addColumn: () => column().forEach((c) => c.insertAdjacentHTML("afterend", emptyCell)),
  removeRow: () => around("tr").remove(),
  removeColumn: () => column().forEach((c) => c.remove()),
};

/**
 * Returns the editor's HTML with a mark where the caret was last, at which the server inserts a template.
 * @param {HTMLElement} paper
 * @param {Range} [caret]
 */
function markCursor(paper, caret) {
  if (!caret || !paper.contains(caret.endContainer)) return paper.innerHTML;

  const path = [];
  for (let node = caret.endContainer; node !== paper; node = node.parentNode) {
    path.unshift([...node.parentNode.childNodes].indexOf(node));
  }
  const copy = document.implementation.createHTMLDocument().importNode(paper, true);
  const at = new Range();
  at.setStart(path.reduce((node, i) => node.childNodes[i], copy), caret.endOffset);
  at.insertNode(Object.assign(document.createElement("wbr"), { id: "cursor" }));
  return copy.innerHTML;
}

/** edit puts an editor in front of the text field of a <mail-editor>. */
export function edit(host) {
  const plain = host.querySelector("textarea[name=text]"), stored = host.querySelector("textarea[name=html]"), form = host.closest("form");
  const tools = form.querySelector(".format"), paper = document.createElement("div");
  paper.className = "paper";
  paper.contentEditable = true;
  for (const [name, value] of Object.entries({ role: "textbox", "aria-multiline": true, "aria-label": host.dataset.label, spellcheck: true })) paper.setAttribute(name, value);
  if (plain.value === plain.defaultValue) paper.innerHTML = stored.value;
  else paper.innerText = plain.value; // typed while this was loading
  const focused = document.activeElement === plain;
  plain.hidden = true;
  host.append(paper);
  splitQuotesOnEnter(paper);
  paper.addEventListener("input", (e) => e.isTrusted && embedPictures(paper, tools.dataset.picture));
  paper.addEventListener("beforeinput", (e) => e.inputType === "insertText" && leaveLink());
  run("defaultParagraphSeparator", "div");
  run("styleWithCSS", false);
  if (focused) {
    paper.focus({ preventScroll: true });
    getSelection().setPosition(paper, 0);
    if (plain.value !== plain.defaultValue) for (const _ of plain.value.slice(0, plain.selectionEnd)) getSelection().modify("move", "forward", "character");
  }
  // What is typed goes along whenever the form is read, to be saved or to be sent.
  form.addEventListener("formdata", (e) => e.formData.set("html", markCursor(paper, caret) || "<br>"));

  // Another address has another signature. What was changed in the old one stays.
  const from = form.querySelector("select[name=from]"), asShown = (html) => Object.assign(document.createElement("div"), { innerHTML: html }).innerHTML;
  let below = from?.selectedOptions[0].dataset.signature;
  from?.addEventListener("change", () => {
    const next = from.selectedOptions[0].dataset.signature, old = asShown(below), at = old ? paper.innerHTML.indexOf(old) : -1;
    if (next === below || (old && at < 0)) return;
    const quote = paper.querySelector(":scope > blockquote")?.previousElementSibling;
    if (old) paper.innerHTML = paper.innerHTML.slice(0, at) + next + paper.innerHTML.slice(at + old.length);
    else if (quote) quote.insertAdjacentHTML("beforebegin", next + "<div><br></div>");
    else paper.insertAdjacentHTML("beforeend", "<div><br></div>" + next);
    below = next;
  });

  const quoted = () => around("blockquote");
  const [colour, chooser] = tools.querySelectorAll("input");
  let caret; // where it was when a picker took the focus
  function resume(range = caret) {
    paper.focus();
    if (range) (getSelection().removeAllRanges(), getSelection().addRange(range));
  }
  async function insertPictures(files) {
    const urls = await Promise.all(files.map(pictureOf))
      .catch(() => void say(tools.dataset.picture));
    resume();
    for (const url of urls ?? []) run("insertHTML", `<img src="${url}" alt="">`);
  }
  colour.onclick = colour.onchange = () => (resume(), run("foreColor", colour.value));
  chooser.onchange = () => insertPictures([...chooser.files]).then(() => (chooser.value = ""));
  const commands = {
    ...tables,
    picture: () => chooser.click(),
    quote: () => (quoted() ? run("outdent") : run("formatBlock", "blockquote")),
    link: () => {
      const selection = getSelection(), range = selection.rangeCount && selection.getRangeAt(0), text = selection.toString();
      let address = prompt(tools.dataset.link, /^(https?:|www\.)/.test(text) ? text : "https://");
      if (!address || address === "https://") return;
      if (!/^(https?|mailto):/i.test(address)) address = (address.includes("@") ? "mailto:" : "https://") + address;
      resume(range);
      if (text) return run("createLink", address);
      const a = Object.assign(document.createElement("a"), { href: address, textContent: address });
      run("insertHTML", a.outerHTML);
    },
  };
  tools.addEventListener("mousedown", (e) => e.preventDefault()); // the selection stays
  tools.addEventListener("click", (e) => {
    const button = e.target.closest("button");
    if (!button) return;
    paper.focus();
    (commands[button.value] ?? (() => run(button.value)))();
    paper.querySelector("table:not(:has(td, th))")?.remove();
    paper.dispatchEvent(new Event("input", { bubbles: true }));
    state();
  });
  function state() {
    if (!paper.isConnected) return document.removeEventListener("selectionchange", state);
    const selection = getSelection();
    if (paper.contains(selection.anchorNode)) caret = selection.getRangeAt(0).cloneRange();
    tools.querySelector(".cells").hidden = !cell() || !!around("table").querySelector("[rowspan]:not([rowspan='1']), [colspan]:not([colspan='1'])"); // they would shift merged cells
    for (const b of tools.querySelectorAll("[aria-pressed]")) b.setAttribute("aria-pressed", b.value === "quote" ? !!quoted() : document.queryCommandState(b.value));
  }
  document.addEventListener("selectionchange", state);
  paper.addEventListener("keydown", (e) => {
    if ((e.ctrlKey || e.metaKey) && e.key === "k") (e.preventDefault(), commands.link());
    if (e.key !== "Tab" || !cell()) return;
    const cells = [...around("table").querySelectorAll("td, th")];
    const next = cells[cells.indexOf(cell()) + (e.shiftKey ? -1 : 1)];
    if (next) (e.preventDefault(), getSelection().setPosition(next, 0));
  });
  paper.addEventListener("paste", async (e) => {
    let html = e.clipboardData.getData("text/html");
    const files = [...e.clipboardData.files], words = html && e.clipboardData.getData("text/plain");
    if (!words && files.length && files.every((file) => file.type.startsWith("image/"))) {
      return e.preventDefault(), insertPictures(files);
    }
    const text = e.clipboardData.getData("text/plain");
    // The browser would keep tabs by an inline style, which the page's policy forbids.
    const spaced = !html && !files.length && /\t| {2}/.test(text);
    if (spaced) html = `<span style="white-space:pre">${new Option(text.replace(/\r?\n$/, "").replace(/ $/, "\u00a0")).innerHTML}</span>`;
    if (!html) return;
    e.preventDefault();
    try {
      const answer = await fetch("/mail/tidy", { method: "POST", body: new URLSearchParams({ html }) });
      if (!answer.ok) throw answer;
      run("insertHTML", await answer.text());
      if (spaced && text.endsWith("\n")) run("insertLineBreak");
      if (answer.headers.has("Trivet-Omitted")) say(tools.dataset.omitted);
    } catch {
      run("insertText", text);
      say(tools.dataset.pasted);
    }
  });
}
