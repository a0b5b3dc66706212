// @ts-check
// Enter within a quoted message begins an unquoted line, so that an answer between its lines is not
// sent as the other person's words.

/**
 * Splits a quotation at the caret, and moves the caret to a new line between the halves.
 * @param {Element} quote
 * @param {Selection} selection
 */
function split(quote, selection) {
  selection.deleteFromDocument();
  const rest = selection.getRangeAt(0).cloneRange();
  rest.setEndAfter(quote);

  const line = document.createElement("div");
  line.append(document.createElement("br"));
  quote.after(line, rest.extractContents());
  for (const half of [quote, line.nextElementSibling]) {
    if (!half?.textContent && !half?.querySelector("img")) half?.remove();
  }

  selection.setPosition(line, 0);
  line.dispatchEvent(new Event("input", { bubbles: true }));
}

/**
 * Lets Enter split the quotations that an editor has now. Those that the user adds continue.
 * @param {HTMLElement} paper
 */
export function splitQuotesOnEnter(paper) {
  for (const quote of paper.querySelectorAll("blockquote")) quote.setAttribute("type", "cite");

  paper.addEventListener("beforeinput", (e) => {
    const selection = getSelection();
    if (e.inputType !== "insertParagraph" || !selection) return;

    const outermost = [...paper.querySelectorAll("blockquote[type=cite]")].find(
      (quote) => quote.contains(selection.anchorNode) && quote.contains(selection.focusNode),
    );
    if (!outermost) return;

    e.preventDefault();
    // The browser's own command can be undone, but Firefox lacks it.
    if (!document.execCommand("insertNewlineInQuotedContent")) split(outermost, selection);
  });
}
