package admin

import (
	"strings"

	"trivet/internal/mail/route"
	"trivet/storage"
)

func loadPreview(c *call) (any, error) {
	if c.query("address") == "" {
		return nil, nil
	}

	var p route.Preview
	err := c.ask("preview", object{"address": c.query("address"), "from": c.query("from"), "within": c.scope.within()}, &p)
	if err != nil && storage.KindOf(err) == storage.KindInvalid {
		c.Problem = err
		return nil, nil
	}
	return p, err
}

// maxReaders is how many readers of one address fit into the URL of the page after a change.
const maxReaders = 5

// reached is an address whose readers an action has changed.
type reached struct{ Address, Readers string }

// noteReach keeps the changes that the visitor may see, for the next page. A domain's administrator gets no
// readers, who may be behind another domain's addresses, and follows the link to the preview.
func (c *call) noteReach(changes []route.Change) {
	for _, change := range changes {
		readers := strings.Join(change.Readers[:min(len(change.Readers), maxReaders)], ", ")
		switch {
		case !c.scope.has(change.Address):
			continue
		case len(c.reach) == maxMentions:
			c.reach = append(c.reach, "")
			return
		case !c.scope.all:
			readers = "…"
		case len(change.Readers) > maxReaders:
			readers += ", …"
		}
		c.reach = append(c.reach, change.Address+" "+readers)
	}
}

// Reached returns what [call.noteReach] has kept. An empty address stands for further ones.
func (v view) Reached() (all []reached) {
	lines := v.reach
	if v.Result == nil { // the action has redirected here
		lines = v.req.URL.Query()["reach"]
	}

	for _, line := range lines {
		address, readers, _ := strings.Cut(line, " ")
		all = append(all, reached{address, readers})
	}
	return all
}
