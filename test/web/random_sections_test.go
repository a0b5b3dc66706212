package web

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

func (o *randomOffice) tableEditor() section {
	sql := func(statement string) string { return string(o.node.Plain("sql", "-d", "shop", "-c", statement)) }
	o.node.Command("", "database", "add", "shop", "--dialect", "postgresql", "--owner", "ann@"+domain)
	o.node.Command("", "database", "grant", "shop", "bob@"+domain, "write")
	prepare := func() {
		sql(`DROP TABLE IF EXISTS item; CREATE TABLE item (id serial PRIMARY KEY, name text, note text, price numeric);
			INSERT INTO item (name, note, price) SELECT 'item', 'note', g FROM generate_series(1, 4) g`)
	}

	const texts, price = "td:is(:nth-child(2), :nth-child(3))", "td:nth-child(4)"
	return section{path: "/sql/shop?_write=1&sql=" + url.QueryEscape("SELECT * FROM item ORDER BY id"),
		prepare: prepare, stored: func() string { return sql("SELECT * FROM item") },
		events: []event{{"a program changes a row", func() {
			sql(fmt.Sprintf("UPDATE item SET note = '%s' WHERE id = %d", o.word("other"), 1+o.rand.IntN(4)))
		}}},
		moves: []move{
			{"open a cell", texts + " .cell, " + price + " .cell", 6, click},
			{"type in a cell", texts + " .editor [name=value]", 10, typeWord},
			{"type a wrong price", price + " .editor [name=value]", 10, typeWord},
			{"save the cell", ".editor .primary", 2, click},
			{"cancel the edit", ".editor .primary + button", 1, discard},
			{"type in the new row", `.new-row :is(input, textarea):is([name$="name"], [name$="note"]):not([type])` +
				`, .new-row [type=text]:is([name$="name"], [name$="note"])`, 2, typeWord},
			{"add the row", `.new-row [value="insert"]`, 1, click},
			{"run the query again", "#ask .primary", 1, click},
		}}
}

func (o *randomOffice) calendar() section {
	importEvent := func() {
		path := filepath.Join(o.t.TempDir(), "event.ics")
		day, hour := 11+o.rand.IntN(5), 8+o.rand.IntN(8)
		text := fmt.Sprintf("BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:test\nBEGIN:VEVENT\nUID:%s\nDTSTAMP:20410101T000000Z\n"+
			"DTSTART:204103%dT%02d0000Z\nDURATION:PT1H\nSUMMARY:%[1]s\nEND:VEVENT\nEND:VCALENDAR\n", o.word("event"), day, hour)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			o.t.Fatal(err)
		}
		o.node.Command("", "calendar", "import", pick(o, []string{"ann", "ann", "bob"})+"@"+domain, path)
	}

	return section{path: agendaWeek, prepare: importEvent,
		stored: func() string { return o.calendarOf("ann") + o.calendarOf("bob") },
		events: []event{{"a phone adds an event", importEvent}},
		moves: []move{
			{"open an event", "#view .entry[data-focus]:not([href^='#'])", 4, click},
			{"edit the event", "#edit", 10, click},
			{"begin an event", "#new", 1, click},
			{"type in the event", "#editor :is([name=title], [name=place], [name=notes])", 8, typeWord},
			{"invite Bob", "#editor [name=guests]", 3, typeText("bob@" + domain)},
			{"invite nonsense", "#editor [name=guests]", 1, typeText("no address")},
			{"save the event", "#editor #save", 5, click},
			{"answer the invitation", ".answers [name=status]", 8, click},
			{"close the panel", "#close", 1, click},
			{"change the view", "#view-week, #view-month", 1, click},
		}}
}

func (o *randomOffice) calendarOf(person string) string {
	path := filepath.Join(o.t.TempDir(), "calendar.ics")
	o.node.Command("", "calendar", "export", person+"@"+domain, "calendar", path)

	text, err := os.ReadFile(path)
	if err != nil {
		o.t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\r\n ", "")
}

func (o *randomOffice) administration() section {
	const dan = "dan@" + domain
	replaceDan := func() {
		o.node.Command("", "account", "remove", dan)
		o.node.Command(password, "account", "add", dan, "--password-stdin")
	}

	return section{path: "/admin/accounts", prepare: replaceDan,
		stored: func() string { return string(o.node.Command("", "settings", "export")) },
		events: []event{{"Dan is replaced", replaceDan}, {"a command renames Kim", func() {
			o.node.Command("", "account", "set", "kim@"+domain, "--name", o.word("other"))
		}}},
		moves: []move{
			{"list the accounts", `a.up[href="/admin/accounts"], .side [href="/admin/accounts"]`, 1, click},
			{"open an account", `tbody a:is([href*="kim@"], [href*="lee@"])`, 3, click},
			{"restore Dan", "#removed button[name=name]", 2, click},
			{"type an address", `form:has([value="account-add"]) [name=address]`, 2,
				enter(func(word string) string { return word + "@" + domain })},
			{"type an address in use", `form:has([value="account-add"]) [name=address]`, 1, typeText(dan)},
			{"type a name", `form:has([value="account-add"]) [name=name]`, 2, typeWord},
			{"add the account", `form:has([value="account-add"]) .primary`, 2, click},
			{"type a setting", `#display-name, form:has([value="vacation-set"]) [name=text]`, 4, typeWord},
			{"type a wrong forward", `[name=targets]`, 1, typeWord},
			{"save the settings", ".savebar:not([hidden]) .primary", 4, click},
			{"discard the settings", `.savebar:not([hidden]) [type=reset]`, 1, func(b *tab, at aim) {
				b.typed = nil
				click(b, at)
			}},
		}}
}
