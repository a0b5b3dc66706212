// Swiping a row: towards the end of the line archives, towards its start moves to the trash.
const slop = 12, share = 0.35; // pixels that are still a tap; the part of a row that decides

/** swipes calls act(action, row) for rows that a finger has pulled aside. */
export function swipes(act) {
  let row, from, width; // news may take the row off the page meanwhile
  addEventListener("pointerdown", (e) => {
    if (!e.isPrimary) return;
    row = e.pointerType === "touch" && e.target.closest(".mail");
    from = e.clientX;
    width = row?.clientWidth;
  });
  addEventListener("pointermove", (e) => {
    const by = e.clientX - from;
    if (!row || !e.isPrimary || (!row.dataset.swipe && Math.abs(by) < slop)) return;
    const action = by > 0 !== row.matches(":dir(rtl)") ? "archive" : "trash";
    const button = document.querySelector(`.mails [value="${action}"]`);
    Object.assign(row.dataset, { swipe: action, dragged: "", says: button?.getAttribute("aria-label") ?? "" });
    row.style.setProperty("--by", (button ? by : 0) + "px");
    row.classList.toggle("far", !!button && Math.abs(by) > width * share);
  });
  for (const end of ["pointerup", "pointercancel"]) addEventListener(end, () => {
    if (!row) return;
    if (end === "pointerup" && row.matches(".far")) act(row.dataset.swipe, row);
    row.classList.remove("far");
    delete row.dataset.swipe;
    delete row.dataset.dragged;
    row = null;
  });
}
