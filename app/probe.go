package app

import (
	"context"
	"encoding/json"

	"trivet/app/wire"
)

// Probe starts a child in the sandbox and reports whether Landlock is in effect.
func (p *Pool) Probe(ctx context.Context) (landlock bool, err error) {
	child, err := spawn(ctx, p.executable)
	if err != nil {
		return false, err
	}
	var standard Limits
	setup := wire.Setup{ChildMemory: standard.of(ChildMemory)}
	wire.Write(child.in, wire.Frame{Op: wire.Probe, Head: encode(setup)})
	child.in.Flush() // Read notices when the child is gone
	answer, err := wire.Read(child.out, maxText)
	death := child.reap(standard.exceeded(ChildMemory))
	if err != nil {
		return false, death
	}
	err = json.Unmarshal(answer.Head, &landlock)
	return landlock, err
}
