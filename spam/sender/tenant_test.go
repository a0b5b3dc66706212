package sender

import (
	"testing"

	"trivet/spam"
)

func TestOwnTenantCountsOnce(t *testing.T) {
	for _, test := range []struct {
		from, links string
		want        spam.Action
	}{
		{"noreply@rota.firebaseapp.com", "https://rota.firebaseapp.com/a", spam.Accept},
		{"robot@rota.appspotmail.com", "https://rota.appspot.com/a", spam.Accept},
		{"noreply@rota.firebaseapp.com", "https://rota.firebaseapp.com/a https://other.firebaseapp.com/a", spam.Junk},
	} {
		if v := judgeNew(t, test.from, "", "See "+test.links, nil); v.Action != test.want {
			t.Errorf("%+v: got %v for %v", test, v.Action, v.Reasons)
		}
	}
}
