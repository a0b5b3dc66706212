package mail

import (
	"strings"
	"testing"
)

func TestTraceSaysWhyAllowingDidNotApply(t *testing.T) {
	t.Parallel()
	c := newCorrector(t)
	c.Run("spam sender allow ann@" + domain + " app.example")
	m := c.arrives("Junk", robotClient, "robot@app.example", listedLink)

	const want = "allows app.example, but"
	if got := string(c.Plain("trace", m.author)); !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}
