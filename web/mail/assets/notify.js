// @ts-check
import { say } from "asset:app.js";

/** Asks for the permission with which an open tab announces new mail. */
class Notify extends HTMLElement {
  connectedCallback() {
    if (!globalThis.Notification) return;
    this.hidden = false;
    this.onclick = async () => {
      if ((await Notification.requestPermission()) !== "granted") return;
      localStorage.setItem("trivet-notify", "on");
      say(this.dataset.done);
    };
  }
}

customElements.define("mail-notify", Notify);
