// @ts-check
// <tv-events src="/room/events" names="NAME …"> hands on what the server sends: event NAME becomes
// tv:NAME on the document, and "state" refreshes a page whose data-state differs. A stream begins
// with the current state, so a new one makes up for a gap.
//
// Over HTTP/1.1 a browser has six connections to a server, so its tabs share one stream. The tab
// that was shown last has it, because a hidden tab may be frozen.
import { probe, refresh } from "asset:app.js";

/** Milliseconds until a closed stream is opened again. The wait doubles after each failure. */
const waits = { first: 500, longest: 8000 };
const account = document.documentElement.dataset.account ?? null;
const banner = /** @type {HTMLElement} */ (document.getElementById("stale"));
const login = /** @type {HTMLElement} */ (banner.querySelector("a"));

/** @typedef {{name: string, data: string} | {stale: boolean, loggedOut?: boolean}} News */

/** @param {News} news */
function show(news) {
  if ("name" in news) {
    const detail = JSON.parse(news.data);
    document.dispatchEvent(new CustomEvent(`tv:${news.name}`, { detail, bubbles: true }));
  } else {
    banner.hidden = !news.stale;
    login.hidden = !news.loggedOut;
  }
}

/** The server's last state, and when it came. */
let latest = { state: "", at: 0 };

/** @param {number} asked when the page was requested */
function catchUp(asked) {
  const shown = document.querySelector("[data-app]")?.getAttribute("data-state");
  if (latest.at > asked && latest.state !== shown) refresh();
}

document.addEventListener("tv:state", (e) => {
  latest = { state: /** @type {CustomEvent} */ (e).detail, at: performance.now() };
  catchUp(0);
});
document.addEventListener("tv:shown", (e) => catchUp(/** @type {CustomEvent} */ (e).detail.asked));

/** @param {number} milliseconds */
const pause = (milliseconds) => new Promise((resolve) => setTimeout(resolve, milliseconds));

class Events extends HTMLElement {
  /** Ends this tab's turn with the stream, or its wait for one. */
  turn = new AbortController();
  removed = new AbortController();
  /** Whether no stream has been tried yet. */
  fresh = true;
  /** @type {BroadcastChannel | undefined} */
  tabs;

  get key() {
    return `events ${account} ${this.getAttribute("src")}`;
  }

  connectedCallback() {
    this.removed = new AbortController();
    const { signal } = this.removed;
    this.tabs = new BroadcastChannel(this.key);
    this.tabs.onmessage = ({ data }) => show(data);

    const resume = () => document.hidden || this.takeTurn(true);
    document.addEventListener("visibilitychange", resume, { signal });
    document.addEventListener("tv:online", resume, { signal });
    addEventListener("online", resume, { signal });
    addEventListener("pagehide", () => this.turn.abort(), { signal });
    addEventListener("pageshow", (e) => e.persisted && resume(), { signal });
    this.takeTurn(true);
  }

  disconnectedCallback() {
    this.removed.abort();
    this.turn.abort();
    this.tabs?.close();
  }

  /** @param {boolean} steal whether to take the stream from another tab, or to wait until that closes */
  async takeTurn(steal) {
    this.turn.abort();
    const turn = new AbortController();
    this.turn = turn;
    const { signal } = turn;
    if (!navigator.locks) return this.keepOpen(signal);

    try {
      const options = steal ? { steal } : { signal };
      await navigator.locks.request(this.key, options, () => this.keepOpen(signal));
    } catch (error) {
      if (signal.aborted) return;
      const stolen = error instanceof DOMException && error.name === "AbortError";
      await (stolen ? this.takeTurn(false) : this.keepOpen(signal));
    }
  }

  /**
   * Opens the stream whenever it has closed. The browser itself would give up after an answer that
   * is no stream, such as a proxy's 502.
   * @param {AbortSignal} signal
   */
  async keepOpen(signal) {
    for (let wait = waits.first; !signal.aborted; wait = Math.min(2 * wait, waits.longest)) {
      // Since the page was loaded, somebody else may have logged in.
      const current = this.fresh ? account : await probe();
      this.fresh = false;
      if (current === account && !signal.aborted && (await this.listen(signal))) wait = waits.first;

      await pause(waits.first); // a page that is only being left shows no banner
      if (signal.aborted) return;
      this.tell({ stale: true, loggedOut: current !== undefined && current !== account });
      await pause(wait - waits.first);
    }
  }

  /**
   * Hands on the events of one stream until it closes, and reports whether it had opened.
   * @param {AbortSignal} signal
   * @returns {Promise<boolean>}
   */
  listen(signal) {
    const source = new EventSource(this.getAttribute("src") ?? "");
    let opened = false;
    source.onopen = () => {
      opened = true;
      this.tell({ stale: false });
    };
    for (const name of (this.getAttribute("names") ?? "").split(" ")) {
      source.addEventListener(name, ({ data }) => this.tell({ name, data }));
    }

    return new Promise((resolve) => {
      const close = () => {
        signal.removeEventListener("abort", close);
        source.close();
        resolve(opened);
      };
      source.onerror = close;
      signal.addEventListener("abort", close);
    });
  }

  /** Shows news in all tabs. @param {News} news */
  tell(news) {
    this.tabs?.postMessage(news);
    show(news);
  }
}

customElements.define("tv-events", Events);
