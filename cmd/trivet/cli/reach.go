package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/mail/route"
)

// CollectReach returns a context whose operations report the addresses that now reach other people. With
// --json, they become the key reach of the result.
func (c *Invocation) CollectReach(ctx context.Context) context.Context {
	return route.Collect(ctx, &c.reach)
}

// withReach adds the key reach to a result that is an object.
func (c *Invocation) withReach(v any) any {
	var result, reach bytes.Buffer
	if len(c.reach) == 0 || encode(&result, v) != nil || encode(&reach, c.reach) != nil || !bytes.HasPrefix(result.Bytes(), []byte(`{"`)) {
		return v
	}

	c.reach = nil
	members := bytes.TrimSuffix(result.Bytes(), []byte("}\n"))
	return json.RawMessage(slices.Concat(members, []byte(`,"reach":`), reach.Bytes(), []byte("}")))
}

// PrintReach prints what [Invocation.CollectReach] has collected to standard error, so that scripts find the
// usual output.
func (c *Invocation) PrintReach() {
	for _, change := range c.reach {
		line := change.Address + " now reaches " + someOf(change.Readers)
		if len(change.Readers) > maxNamed && len(change.Added) > 0 {
			line += "; new: " + someOf(change.Added)
		}
		if len(change.Removed) > 0 {
			line += "; no longer " + someOf(change.Removed)
		}
		fmt.Fprintln(c.Err, line)

		for _, group := range change.Restricted {
			fmt.Fprintf(c.Err, "  Not everybody may write to %s. What it refuses stays in the mailbox of %s.\n", group, change.Address)
		}
		if len(change.CutOff) > 0 {
			fmt.Fprintf(c.Err, "  It keeps no copy, so these stop: %s.\n", strings.Join(change.CutOff, "; "))
		}
	}
}

const maxNamed = 8

func someOf(addresses []string) string {
	switch {
	case len(addresses) == 0:
		return "nobody"
	case len(addresses) > maxNamed:
		return fmt.Sprintf("%s and %d more", strings.Join(addresses[:maxNamed], ", "), len(addresses)-maxNamed)
	}
	return strings.Join(addresses, ", ")
}
