// @ts-check
// Keeps the statements that were run. They stay in this browser, because they may hold personal data.

const maxStatements = 100;
const maxLength = 4000;
const shownLength = 200;

/**
 * remember adds a statement to the history of a database, and returns that, the newest first.
 * @param {string} database
 * @param {string} sql
 * @returns {string[]}
 */
export function remember(database, sql) {
  const key = `trivet-sql:${database}`;
  try {
    const earlier = JSON.parse(localStorage.getItem(key) ?? "[]");
    if (!sql || sql.length > maxLength) return earlier;
    const all = [...new Set([sql, ...earlier])].slice(0, maxStatements);
    localStorage.setItem(key, JSON.stringify(all));
    return all;
  } catch {
    return []; // the browser stores nothing
  }
}

/**
 * historyMenu returns a menu that puts one of some statements into a field.
 * @param {string} title
 * @param {string[]} statements
 * @param {HTMLTextAreaElement} field
 */
export function historyMenu(title, statements, field) {
  const menu = Object.assign(document.createElement("details"), { className: "menu" });
  const summary = Object.assign(document.createElement("summary"), { className: "button quiet" });
  const box = document.createElement("div");
  summary.textContent = title;
  for (const sql of statements) {
    const button = Object.assign(document.createElement("button"), { type: "button" });
    button.textContent = sql.length > shownLength ? `${sql.slice(0, shownLength)}…` : sql;
    button.addEventListener("click", () => {
      menu.open = false;
      field.value = sql;
      field.focus();
      field.dispatchEvent(new Event("input"));
    });
    box.append(button);
  }
  menu.append(summary, box);
  return menu;
}
