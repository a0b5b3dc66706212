// @ts-check
// Makes the page equal to one that the server has sent. It changes only what differs, so the focus,
// scroll positions, open menus and frames stay. MARKUP.md lists the attributes that control it.
import { fieldsOf, isChanged, isTyped, ownedByScript, sentAs } from "asset:app.js";

/**
 * @typedef {HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement} Field
 * @typedef {object} Cause why the page was requested
 * @property {boolean} quiet by an event, not by the user
 * @property {HTMLFormElement} [form] the form that it answers
 * @property {Map<Field, string>} [sent] that form's values when it was sent
 * @property {boolean} refused
 */

/**
 * @template {Element} T
 * @param {ParentNode} root
 * @param {string} selector
 */
const all = (root, selector) => /** @type {T[]} */ ([...root.querySelectorAll(selector)]);

/** @param {Element} element @param {string[]} names */
const attributes = (element, ...names) => names.map((name) => element.getAttribute(name)).join(" ");

/** Names a form by what it does, and to which object. @param {Element} form */
function identity(form) {
  const action = form.getAttribute("action");
  if (form.hasAttribute("data-key")) return action?.split("?")[0] + attributes(form, "data-key");

  const naming = [
    ...all(form, '[type="hidden"]:not([name="_seen"], [name="back"])'),
    ...all(form, "button[name]").slice(0, 1),
  ];
  return [
    action ?? form.closest("[data-key]")?.getAttribute("data-key"),
    form.querySelector('[name]:not([type="hidden"], button)')?.getAttribute("name"),
    ...naming.map((control) => attributes(control, "name", "value")),
  ].join("\n");
}

/** Names an element among its siblings. One is only patched into another of its name. @param {Element} element */
function keyOf(element) {
  const own = attributes(element, "id", "data-key", "data-id").trim();
  return `${element.localName} ${own || impliedKey(element)}`;
}

/** @param {Element} element @returns {string} */
function impliedKey(element) {
  if (element.matches("form")) return identity(element);
  if (element.matches('[type="checkbox"], [type="radio"], option')) {
    return attributes(element, "name", "value");
  }
  if (element.matches("a")) return attributes(element, "data-focus");

  const subject = element.matches("li, tr") && element.querySelector("form, input, a[href]");
  if (subject) return impliedKey(subject) + attributes(subject, "value", "href");
  return attributes(element, "name", "type") + element.classList[0];
}

/** @param {Field} field */
export const stateOf = (field) =>
  JSON.stringify("options" in field ? selected(field, "selected") : [field.value, ticked(field)]);

/** @param {Field} field */
const defaultOf = (field) =>
  JSON.stringify(
    "options" in field
      ? selected(field, "defaultSelected")
      : [field.defaultValue, field.hasAttribute("checked")],
  );

/** @param {HTMLSelectElement} select @param {"selected" | "defaultSelected"} property */
const selected = (select, property) =>
  [...select.options].filter((option) => option[property]).map((option) => option.value);

/** @param {Field} field */
const ticked = (field) => "checked" in field && field.checked;

/** @param {Field} field */
function reset(field) {
  if ("options" in field) for (const o of field.options) o.selected = o.defaultSelected;
  else if (field.matches('[type="checkbox"], [type="radio"]')) {
    Object.assign(field, { checked: field.hasAttribute("checked") });
  } else field.value = field.defaultValue;
}

/** Reports whether a page shows all the text of a form. @param {Document} page @param {HTMLFormElement} form */
function repeats(page, form) {
  /** @type {Field[]} */
  const theirs = all(page, "input, textarea, select");
  const typed = /** @type {Field[]} */ (fieldsOf(form)).filter(isChanged);
  return (
    typed.length > 0 &&
    typed.every(({ name, value }) => theirs.some((f) => f.name === name && f.value === value))
  );
}

/** A change from the present page to the next. */
export class Patch {
  /** Forms that stay, by their counterparts in the next page. @type {Map<Element, HTMLFormElement>} */
  staying = new Map();
  /** Whether the next page has no place for something that was typed. */
  loses = false;

  /** @param {Document} next @param {Cause} cause */
  constructor(next, cause) {
    this.next = next;
    this.cause = cause;
    for (const unused of all(next, cause.quiet ? "noscript, tv-toast, [data-once]" : "noscript")) {
      unused.remove();
    }

    for (const form of document.forms) this.place(form);
  }

  /** Finds the place of a form that must stay. @param {HTMLFormElement} form */
  place(form) {
    const { quiet, refused } = this.cause;
    const [held, sender] = [form.hasAttribute("data-hold"), form === this.cause.form];
    const atRisk = isTyped(form) && (refused || !sender);
    if (!held && !atRisk && !(sender && refused)) return;

    // A form cannot stay whole if its fields stand elsewhere in the page.
    const fields = /** @type {Field[]} */ (fieldsOf(form));
    const scattered = fields.some((field) => !form.contains(field) && isChanged(field));
    if (scattered && !held) {
      this.loses ||= !repeats(this.next, form);
      return;
    }

    // An event or a refusal does not lead to another object, whatever has become of the form's key.
    const sameObject = (quiet && held) || (sender && refused);
    const [name, id] = [identity(form), form.getAttribute("id")];
    const others = [...this.next.forms].filter((other) => !this.staying.has(other));
    const counterpart =
      others.find((other) => identity(other) === name) ??
      others.find((other) => sameObject && id && other.getAttribute("id") === id);

    if (counterpart) this.staying.set(counterpart, form);
    else if (held ? sameObject : atRisk && !repeats(this.next, form)) this.loses = true;
  }

  apply() {
    const { form, refused, quiet } = this.cause;
    const focused = /** @type {HTMLElement} */ (document.activeElement);
    const wasTyped = form && isTyped(form);
    const settle = this.rememberFields();
    const restoreCaret = rememberCaret(focused);

    this.children(document.body, this.next.body);
    for (const [counterpart, staying] of this.staying) {
      if (document.contains(counterpart)) counterpart.replaceWith(staying); // inside of something new
      if (staying === form && refused) this.element(staying, counterpart);
      if (!quiet) staying.closest("details")?.setAttribute("open", "");
    }
    document.title = this.next.title;

    settle();
    if (refused && wasTyped) form.dataset.typed = ""; // its defaults are now what was typed
    this.focus(focused);
    restoreCaret();
  }

  /** Returns a function that gives each field the server's value, unless its input is still wanted. */
  rememberFields() {
    const { form, sent, refused } = this.cause;
    const whole = new Set(this.staying.values());
    if (form && refused) whole.delete(form);

    /** @type {Field[]} */
    const fields = all(document, 'input:not([type="hidden"]), textarea, select');
    const before = fields
      .filter((field) => !(field.form && whole.has(field.form)) && !ownedByScript(field))
      .map((field) => ({
        field,
        stored: defaultOf(field),
        late: !!sent?.has(field) && sent.get(field) !== stateOf(field),
        unsent: isChanged(field) && (refused || !sent?.has(field)),
      }));

    return () => {
      for (const { field, stored, late, unsent } of before) {
        const wanted = late || (unsent && defaultOf(field) === stored);
        if (!wanted && isChanged(field)) reset(field);
      }
    };
  }

  /** @param {Element} old @param {Element} fresh */
  children(old, fresh) {
    const pairs = this.match(old, fresh);
    let cursor = old.firstChild;
    for (const node of [...fresh.childNodes]) {
      const twin = pairs.get(node);
      while (cursor && (this.isExtra(cursor) || (twin && !(cursor instanceof Element)))) {
        cursor = this.pass(cursor);
      }

      if (twin) {
        if (twin === cursor) cursor = twin.nextSibling;
        else old.insertBefore(twin, cursor);
        this.update(twin, /** @type {Element} */ (node));
      } else if (node instanceof Text && cursor instanceof Text) {
        if (cursor.data !== node.data) cursor.data = node.data;
        cursor = cursor.nextSibling;
      } else old.insertBefore(adopt(node), cursor);
    }
    while (cursor) cursor = this.pass(cursor);
  }

  /** Removes a node unless it is an extra, and returns the next. @param {ChildNode} node */
  pass(node) {
    const following = node.nextSibling;
    if (!this.isExtra(node)) node.remove();
    return following;
  }

  /** Reports whether a node stays although no page has it. @param {Node} node */
  isExtra(node) {
    if (!(node instanceof Element)) return false;
    return node.matches(this.cause.quiet ? "[data-extra], [data-once]" : "[data-extra]");
  }

  /**
   * Pairs the fresh children with old ones, and removes the old ones that are left over.
   * @param {Element} old
   * @param {Element} fresh
   */
  match(old, fresh) {
    const staying = new Set(/** @type {Iterable<Element>} */ (this.staying.values()));
    const free = all(old, ":scope > *").filter((e) => !this.isExtra(e) && !staying.has(e));
    /** @type {Map<string, Element[]>} */
    const byKey = new Map();
    for (const element of free) {
      const key = keyOf(element);
      byKey.set(key, [...(byKey.get(key) ?? []), element]);
    }

    /** @type {Map<Node, Element>} */
    const pairs = new Map();
    for (const element of all(fresh, ":scope > *")) {
      const twin = this.staying.get(element) ?? byKey.get(keyOf(element))?.shift();
      if (twin) pairs.set(element, twin);
    }
    for (const leftOver of [...byKey.values()].flat()) leftOver.remove();
    return pairs;
  }

  /** @param {Element} old @param {Element} fresh */
  update(old, fresh) {
    if (this.staying.has(fresh) || old.matches("dialog, script, [data-hold]:not(form)")) return;

    const whole = old.hasAttribute("data-whole");
    if (!whole && !sentAs.has(old)) return this.element(old, fresh);

    // A script has built on this element, so only a new one can show a change.
    const same = sentAs.get(old) === fresh.outerHTML && (this.cause.quiet || !whole);
    if (!same && !old.closest("form[data-hold]")) old.replaceWith(adopt(fresh));
  }

  /** @param {Element} old @param {Element} fresh */
  element(old, fresh) {
    const own = ["style", "data-arrived", ...(this.cause.quiet ? ["open"] : [])];
    for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
      const value = fresh.getAttribute(name);
      if (own.includes(name) || value === old.getAttribute(name)) continue;
      if (value === null) old.removeAttribute(name);
      else old.setAttribute(name, value);
    }

    if (!this.cause.quiet && old.matches(":popover-open")) /** @type {any} */ (old).hidePopover();
    this.children(old, fresh);
  }

  /** Puts the focus where a load would, or else leaves it where it was. @param {HTMLElement} focused */
  focus(focused) {
    const { quiet, refused } = this.cause;
    /** @param {HTMLElement[]} elements */
    const firstVisible = (elements) => elements.find((e) => e.checkVisibility());
    const whole = [...this.staying.values()];
    const asking = quiet
      ? []
      : [
          ...all(document, refused ? '[aria-invalid="true"]' : ":not(*)"),
          ...all(document, "[autofocus]").filter((e) => !whole.some((form) => form.contains(e))),
        ];

    const asked = firstVisible(/** @type {HTMLElement[]} */ (asking));
    const target = asked ?? firstVisible([focused, ...successors(focused)]);
    target?.focus({ preventScroll: !(refused && asked) });
    asked?.closest("[data-reveal]")?.scrollIntoView();

    const [from, to] = /** @type {HTMLInputElement[]} */ ([focused, target]);
    if (from !== to && from.selectionEnd && to?.value === from.value) {
      to.setSelectionRange(from.selectionStart, from.selectionEnd);
    }
  }
}

/** Returns a function that puts the caret of an editor back, which moving it has lost. @param {HTMLElement} editor */
function rememberCaret(editor) {
  const selection = getSelection();
  const { anchorNode, anchorOffset = 0, focusNode, focusOffset = 0 } = selection ?? {};
  return () => {
    const moved = selection?.anchorNode !== anchorNode || selection?.anchorOffset !== anchorOffset;
    if (
      moved &&
      editor.isContentEditable &&
      editor === document.activeElement &&
      anchorNode &&
      focusNode
    ) {
      selection?.setBaseAndExtent(anchorNode, anchorOffset, focusNode, focusOffset);
    }
  };
}

/** Returns the elements that may take the focus from one that has gone. @param {HTMLElement} gone */
function successors(gone) {
  const same = ["id", "data-focus"]
    .filter((name) => gone.hasAttribute(name))
    .flatMap((name) => all(document, `[${name}="${CSS.escape(attributes(gone, name))}"]`));
  return /** @type {HTMLElement[]} */ ([...same, ...all(document, "[data-land]").reverse()]);
}

/** Notes the markup of a new node, before scripts build on it. @param {Node} node */
function adopt(node) {
  if (!(node instanceof Element)) return node;
  for (const element of [node, ...all(node, "*")]) {
    if (ownedByScript(element) === element) sentAs.set(element, element.outerHTML);
  }
  return node;
}
