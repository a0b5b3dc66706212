// @ts-check
// Keeps the statements that were run.
import { load, store } from "asset:sql-browser-storage.js";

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
  const name = `history/${database}`;
  const earlier = load(name) ?? [];
  if (!sql || sql.length > maxLength) return earlier;

  const all = [...new Set([sql, ...earlier])].slice(0, maxStatements);
  store(name, all);
  return all;
}

/**
 * historyMenu returns a menu of statements.
 * @param {string} title
 * @param {string[]} statements
 * @param {(sql: string) => void} choose
 */
export function historyMenu(title, statements, choose) {
  const menu = Object.assign(document.createElement("details"), { className: "menu" });
  const summary = Object.assign(document.createElement("summary"), { className: "button quiet" });
  const box = document.createElement("div");
  summary.textContent = title;
  for (const sql of statements) {
    const button = Object.assign(document.createElement("button"), { type: "button" });
    button.textContent = sql.length > shownLength ? `${sql.slice(0, shownLength)}…` : sql;
    button.addEventListener("click", () => {
      menu.open = false;
      choose(sql);
    });
    box.append(button);
  }
  menu.append(summary, box);
  return menu;
}
