// @ts-check
// Runs inside Thunderbird; see dav/thunderbird.py. Only the system's browser is replaced.

/** @type {any} Thunderbird's main window. */
const host = window;
const { Cc, Ci, ChromeUtils, Components, IOUtils, MailServices, PathUtils, Services } = host;

/** @param {string} name */
const load = (name) => ChromeUtils.importESModule(`resource:///modules/${name}.sys.mjs`);

/** @param {string} what @param {() => unknown} look */
async function until(what, look) {
  for (let i = 0; i < 900; i++) {
    if (await look()) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error(`not seen: ${what}`);
}

/** Logs in and consents at each URL that Thunderbird opens. @param {string} password */
function replaceBrowser(password) {
  /** @param {Response} response @param {Record<string, string>} typed */
  const submit = async (response, typed) => {
    const inputs = (await response.text()).matchAll(
      /name="(next|address|account)" value="([^"]*)"/g,
    );
    const body = new URLSearchParams(typed);
    for (const [, name, value] of inputs)
      body.set(name, value.replaceAll("&amp;", "&").replaceAll("&#43;", "+"));
    return fetch(response.url, { method: "POST", body, credentials: "include" });
  };
  const browser = {
    QueryInterface: ChromeUtils.generateQI(["nsIExternalProtocolService"]),
    /** @param {{spec: string}} uri */
    loadURI: async (uri) =>
      submit(await submit(await fetch(uri.spec), { password }), { answer: "allow" }),
  };
  Components.manager
    .QueryInterface(Ci.nsIComponentRegistrar)
    .registerFactory(
      Services.uuid.generateUUID(),
      "",
      "@mozilla.org/uriloader/external-protocol-service;1",
      { createInstance: () => browser },
    );
}

/** @param {string} name @param {Response} content */
async function save(name, content) {
  const path = PathUtils.join(PathUtils.profileDir, name);
  await IOUtils.write(path, new Uint8Array(await content.arrayBuffer()));
  return IOUtils.getFile(path);
}

/** Returns the account's settings from autoconfiguration. @param {string} url @param {string} user */
async function discover(url, user) {
  const text = await (await fetch(`${url}/mail/config-v1.1.xml?emailaddress=${user}`)).text();
  const tree = load("JXON").JXON.build(new DOMParser().parseFromString(text, "text/xml"));
  return load("accountcreation/readFromXML").readFromXML(tree, "xml-from-isp");
}

/** @param {string[]} parameters */
// biome-ignore lint/correctness/noUnusedVariables: the driver calls it
async function main(...parameters) {
  const [url, user, password, imapPort, smtpPort] = parameters;
  const { OAuth2, passwordCleartext } = Ci.nsMsgAuthMethod;
  if ((await discover(url, user)).incoming.auth !== passwordCleartext)
    throw new Error("no password without the add-on");
  const { AddonManager } = ChromeUtils.importESModule(
    "resource://gre/modules/AddonManager.sys.mjs",
  );
  const addOn = await save("oauth.xpi", await fetch(`${url}/oauth/thunderbird.xpi`));
  await (await AddonManager.getInstallForFile(addOn)).install();
  await until(
    "OAuth by autoconfiguration",
    async () => (await discover(url, user)).incoming.auth === OAuth2,
  );
  replaceBrowser(password);

  const { hostname } = new URL(url);
  const imap = MailServices.accounts.createIncomingServer(user, hostname, "imap");
  Object.assign(imap, { port: imapPort, authMethod: OAuth2 });
  const identity = Object.assign(MailServices.accounts.createIdentity(), { email: user });
  Object.assign(MailServices.accounts.createAccount(), { incomingServer: imap }).addIdentity(
    identity,
  );
  MailServices.accounts.createLocalMailAccount();
  const [inbox] = imap.rootFolder.subFolders;
  const view = Cc["@mozilla.org/messenger/msgwindow;1"].createInstance(Ci.nsIMsgWindow);
  inbox.updateFolder(view);
  await until("the message", () => inbox.getTotalMessages(false) > 0);

  // As after a restart, Thunderbird has only its saved refresh token now.
  const saved = async () => (await Services.logins.getAllLogins())[0].password;
  const before = await saved();
  load("OAuth2Module").OAuth2Module._forgetObjects();
  const smtp = MailServices.outgoingServer.createServer("smtp").QueryInterface(Ci.nsISmtpServer);
  Object.assign(smtp, { hostname, port: smtpPort, username: user, authMethod: OAuth2 });
  const message = await save(
    "out.eml",
    new Response(`From: ${user}\r\nSubject: Hello\r\n\r\nHello\r\n`),
  );
  const to = MailServices.headerParser.parseEncodedHeaderW("bob@b.example");
  await new Promise((onSendStop) =>
    smtp.sendMailMessage(message, to, [], identity, user, null, null, false, "<1@a.example>", {
      onSendStart() {},
      onSendStop,
    }),
  );
  await until("a rotated refresh token", async () => (await saved()) !== before);

  const calendars = await load("CalDavProvider").CalDavProvider.detectCalendars(
    user,
    "",
    `${url}/dav/`,
    false,
  );
  if (!calendars.length) throw new Error("no calendar");
  const [found] = await load("CardDAVUtils").CardDAVUtils.detectAddressBooks(
    user,
    "",
    `${url}/dav/`,
  );
  const book = await found.create();
  await until("the card", () => book.childCards.length);
  return "done";
}
