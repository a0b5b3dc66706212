// Finds ann's collections as Thunderbird's setup does, reads them, and writes to them.
const load = name => ChromeUtils.importESModule(`resource:///modules/${name}.sys.mjs`);

async function until(what, look) {
  for (let i = 0; i < 600; i++) {
    const found = await look();
    if (found) return found;
    await new Promise(resolve => setTimeout(resolve, 100));
  }
  throw new Error(`not seen: ${what}`);
}

async function events(url, user, password) {
  const { cal } = load("calendar/calUtils");
  const found = await load("CalDavProvider").CalDavProvider.detectCalendars(user, password, url, true);
  const detected = found.find(c => c.name == "Calendar");
  await until("the saved password", async () => (await Services.logins.getAllLogins()).length);
  cal.manager.registerCalendar(detected);
  const calendar = cal.manager.getCalendarById(detected.id);
  const choir = await until("the series", () => calendar.getItem("choir"));
  const renamed = choir.clone();
  renamed.title = choir.title.replace("Choir", "Concert");
  await calendar.modifyItem(renamed, choir);

  const lunch = new (load("CalEvent").CalEvent)();
  lunch.title = "Lunch";
  lunch.startDate = lunch.endDate = cal.createDateTime("20300701T103000Z");
  await calendar.addItem(lunch);
}

async function cards(url, user, password) {
  const [found] = await load("CardDAVUtils").CardDAVUtils.detectAddressBooks(
    user, password, url + "/.well-known/carddav", false, true);
  const book = found.create();
  const jo = await until("the card", () => book.childCards.find(c => c.displayName == "Jörg"));
  await until("the end of the first sync", () => book.getStringValue("carddav.token", ""));
  const etag = card => book.getCard(card.UID)?.getProperty("_etag", "");
  const before = etag(jo);
  jo.displayName = "Georg";
  book.modifyCard(jo);
  await until("a new ETag", () => etag(jo) != before);

  const eve = new (load("AddrBookCard").AddrBookCard)();
  eve.displayName = "Eve";
  const added = book.addCard(eve);
  await until("the ETag of the new card", () => etag(added));
}

async function main(...login) {
  await events(...login);
  await cards(...login);
  return "done";
}
