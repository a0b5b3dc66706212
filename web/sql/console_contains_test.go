package sql

import "testing"

func TestFiltersFindWhatAColumnShows(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec("UPDATE customer SET name = 'Öztürk[*]' WHERE id = 2")

		for _, part := range []string{"öz", "TÜRK", "*", "k[*]"} {
			wantPrinted(ann.t, part, ann.csv("SELECT name FROM customer", "_has.name", part), "name Öztürk[*]")
			wantPrinted(ann.t, part, ann.csv("SELECT * FROM orders WHERE id < 3", "_has.customer", part), "id,customer,state 1,2,open")
		}
	})
}
