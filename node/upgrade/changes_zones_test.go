package upgrade

import (
	"strings"
	"testing"

	"trivet/pgsql"
	"trivet/storage/storagetest"
)

var zonedDefinitions = []string{
	`CREATE FUNCTION local(t timestamptz) RETURNS timestamp LANGUAGE sql IMMUTABLE AS $$ SELECT t AT TIME ZONE 'Europe/Berlin' $$`,
	`CREATE SCHEMA shop`,
	`CREATE TABLE shop.sale (id int PRIMARY KEY, at timestamptz, zone text, country text,
			wall timestamp GENERATED ALWAYS AS (at AT TIME ZONE 'Europe/Berlin') STORED)`,
	`CREATE INDEX by_day ON shop.sale (((at AT TIME ZONE 'Europe/Berlin')::date))`,
	`CREATE INDEX by_function ON shop.sale (local(at))`,
	`CREATE INDEX by_own_zone ON shop.sale ((at AT TIME ZONE zone))`,
	`CREATE INDEX lower_case ON shop.sale ((at AT TIME ZONE 'europe/berlin'))`,
	`CREATE INDEX unchanged ON shop.sale ((at AT TIME ZONE 'Asia/Kolkata'))`,
	`CREATE INDEX no_zone ON shop.sale (id) WHERE country = 'Cuba'`,
	`INSERT INTO shop.sale VALUES (1, '2027-01-15 20:00Z', 'EUROPE/BERLIN', 'Cuba')`,
	`ALTER TABLE shop.sale ADD CONSTRAINT early CHECK (extract(hour FROM at AT TIME ZONE 'Europe/Berlin') < 12) NOT VALID`,
	`ALTER TABLE shop.sale ADD CONSTRAINT holds CHECK (extract(hour FROM at AT TIME ZONE 'Europe/Berlin') > 12)`,
	`ALTER TABLE shop.sale ADD CONSTRAINT fails_already CHECK (id > 1) NOT VALID`,
	`CREATE TABLE log (at timestamptz) PARTITION BY RANGE (((at AT TIME ZONE 'Europe/Berlin')::date))`,
}

func TestTrialNamesWhatUsesAChangedZone(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	defer translateSQL(ctx, f.Store)()
	ann := f.AddAccount("ann@example.org")

	f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(ctx, "postgresql", "office", ann.Address, 0)))
	for _, sql := range zonedDefinitions {
		f.MustSQL(ann, "office", sql)
	}
	if got := pgsql.Must(tryStored(ctx, f.Store)); got != nil {
		t.Errorf("without a changed zone: got %q, want no lines", got)
	}

	lines := pgsql.Must((&trial{store: f.Store, changedZones: []string{"Cuba", "Europe/Berlin"}}).run(ctx))
	got := strings.Join(lines, "\n")
	want := []string{"generated column wall of shop.sale", "the partition key of log", "table shop.sale: rows fail the check early"}
	for _, line := range want {
		if !strings.Contains(got, line) || len(lines) != len(want) {
			t.Fatalf("got\n%s\nwant one line with each of %q", got, want)
		}
	}

	f.MustSQL(ann, "office", "DELETE FROM shop.sale") // its row fails the checks
	for _, line := range lines {
		if _, remedy, found := strings.Cut(line, "run: "); found {
			f.MustSQL(ann, "office", remedy)
		}
	}
}
