// One bar saves every changed form[data-save] of a page. Without script each has its own button.
import { busy, isChanged, online, probe, say, submit, visit, within } from "asset:app.js";

const changed = () => [...document.querySelectorAll("form[data-save]")]
  .filter((form) => form.hasAttribute("data-typed") || [...form.elements].some(isChanged));
const bar = () => document.querySelector(".savebar");
const update = () => bar()?.toggleAttribute("hidden", !changed().length);

// save stops at the first form that is refused. Those that wait stay as they were typed.
async function save(forms) {
  if (!forms.length || !forms.every((form) => form.reportValidity() && within(form))) return;
  const { saved } = bar().dataset;
  await probe();
  if (!(await online(forms[0]))) return;
  for (const form of forms) if (!form.isConnected || !(await submit(form))) return;
  say(saved);
}

for (const name of ["input", "change", "tv:shown"]) document.addEventListener(name, update);
document.addEventListener("submit", (e) => {
  if (!e.target.matches("[data-save], .savebar")) return;
  e.preventDefault();
  busy(bar().querySelector(".primary"), save(changed()));
});
document.addEventListener("click", (e) => {
  if (!e.target.matches('.savebar [type="reset"]')) return;
  for (const form of changed()) (form.reset(), form.removeAttribute("data-typed"));
  update();
  visit(location.href, { keep: true }); // a refused form shows what was typed
});
document.body.classList.add("saves");
update(); // somebody may have typed before this module came
