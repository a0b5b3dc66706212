package mail

import (
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/workbooks"
)

const priceList = "item,price,since\npen,99.50,2026-01-15\nlamp,1250.00,2025-11-28\ncup,7.25,2026-02-20\n"

// rowKinds returns the files of tables. The key of an account's table is its item, if it has one.
func rowKinds(t *testing.T) map[string]fileKind {
	respelled := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(priceList) }
	rows := workbooks.Sheet{{"item", "price", "since"}, {"pen", 99.5, "2026-01-15"}, {"lamp", 1250, "2025-11-28"}, {"cup", 7.25, "2026-02-20"}}
	const records = `[{"item": "pen", "price": 99.5, "since": "2026-01-15"}, {"item": "lamp", "price": 1250, "since": "2025-11-28"},
		{"item": "cup", "price": 7.25, "since": "2026-02-20"}]`
	germanDates := []string{"2026-01-15", "15.01.2026", "2025-11-28", "28.11.2025", "2026-02-20", "20.02.2026"}

	return map[string]fileKind{
		"rows in CSV": rowKind("price.csv", "", priceList,
			fileVariant{"semicolons and decimal commas", respelled(",", ";", "1250.00", "1.250,00 €", ".", ","), ""},
			fileVariant{"tabs and CR", respelled(",", "\t", "\n", "\r"), ""},
			fileVariant{"German dates", respelled(germanDates...), ""},
			fileVariant{"American dates", respelled("2026-01-15", "1/15/26", "2025-11-28", "11/28/25", "2026-02-20", "2/20/26"), ""},
			fileVariant{"a title and empty rows", "Prices,,\n\n" + respelled("\nlamp", "\n,,\nlamp") + "\n", ""},
			fileVariant{"a total below", priceList + "Total,1356.75,\n", ""},
			fileVariant{"a total above", respelled("\npen", "\nTotal,1356.75,\npen"), ""},
			fileVariant{"a rounded total", priceList + "Total,1356.76,\n", "total"},
			fileVariant{"a word among prices", respelled("7.25", "ask"), "ask"},
			fileVariant{"dates in an open order", respelled("2026-01-15", "1/2/2026", "2025-11-28", "3/4/2025", "2026-02-20", "5/6/2026"), "date-dmy"},
			fileVariant{"another charset", respelled("cup", "\xb3y\xbfka"), "charset"},
		),
		"rows with a key": rowKind("price.csv", "(item text PRIMARY KEY, price numeric, since date)", priceList,
			fileVariant{"capitals in the header", respelled("item,price,since", "ITEM,Price,Since"), ""},
			fileVariant{"quotes and CRLF", withCRLF(respelled("1250.00", `"1,250.00"`)), ""},
			fileVariant{"a key twice", priceList + "pen,1.50,2026-01-15\n", "duplicate key"},
		),
		"rows in a workbook": rowKind("price.xlsx", "", workbooks.New(t, rows),
			fileVariant{"a title and a total", workbooks.New(t, slices.Concat(workbooks.Sheet{{"Prices"}, {}}, rows, workbooks.Sheet{{"Total", 1356.75}})), ""},
			fileVariant{"typed as text", workbooks.New(t, slices.Concat(rows[:3], workbooks.Sheet{{"cup", "7.25", "2026-02-20"}})), ""},
		),
		"rows in JSON": rowKind("price.json", "", records,
			fileVariant{"under a key", `{"prices": ` + records + "}", ""},
			fileVariant{"German dates", strings.NewReplacer(germanDates...).Replace(records), ""},
			fileVariant{"two lists", `{"old": [{"item": "ink"}], "prices": ` + records + "}", "list"},
		),
	}
}

// rowKind imports a file into the table price of the account's own database. With columns, that table exists.
func rowKind(name, columns, file string, variants ...fileVariant) fileKind {
	sql := func(r importRow, statement string) string {
		return r.Outcome("sql", "-d", r.user, "-c", statement)
	}
	through := func(entranceName string, bring func(importRow, string) string) entrance {
		return entrance{entranceName, func(r importRow, file string) string {
			if _, err := r.Try("", "database", "add", r.user, "--owner", r.address()); err == nil && columns != "" {
				sql(r, "CREATE TABLE price "+columns)
			}
			return bring(r, file)
		}}
	}
	post := func(r importRow, file string, pairs ...string) string {
		return html.UnescapeString(r.uploadAs(r.Visitor(r.address()), "/sql/"+r.user+"/files", name, file, pairs...))
	}

	return fileKind{
		file: file, variants: variants,
		entrances: []entrance{
			through("command", func(r importRow, file string) string {
				return r.command("database import --table price "+r.user, name, file)
			}),
			through("API", func(r importRow, file string) string { return post(r, file) }),
			through("page", func(r importRow, file string) string {
				answers := []string{"review", "", "existing", "add"}
				for _, m := range proposedAnswer.FindAllStringSubmatch(post(r, file, "review", ""), -1) {
					answers = append(answers, m[1]+m[3], m[2]+m[4])
				}
				return post(r, file, answers...)
			}),
		},
		stored: func(r importRow) string { // the arithmetic fails unless the columns have types
			return found(sql(r, "SELECT concat(item, '=', round(price + 0, 2), '@', since + 0) FROM price"), `\w+=[\d.]+@[\d-]+`)
		},
		edit:   func(r importRow) { sql(r, "UPDATE price SET price = 80 WHERE item = 'pen'") },
		clean:  "pen=99.50@2026-01-15 lamp=1250.00@2025-11-28 cup=7.25@2026-02-20",
		edited: "pen=80.00@2026-01-15 lamp=1250.00@2025-11-28 cup=7.25@2026-02-20",
	}
}

// proposedAnswer matches a field of the console's preview with its value.
var proposedAnswer = regexp.MustCompile(`name="(confirmed|into|shape)" value="([^"]*)"|` +
	`name="(column-\d+)"[^>]*>\s*(?:<option[^<]*</option>\s*)*?<option[^>]* value="([^"]*)" selected`)
