package node

import (
	"context"
	"encoding/json"
	"fmt"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
	"trivet/web/admin"
)

// administration gives the web pages access to the operations that the control socket offers to
// commands.
type administration struct {
	node       *Node
	operations map[string]control.Operation
}

func (n *Node) administrationFeature() feature.Part {
	return feature.Part{
		Name: "administration",
		Operations: map[string]control.Operation{
			"activity.list": control.Op(func(context.Context, control.Nothing) ([]admin.Sample, error) {
				return n.metrics.Activity(n.Now()), nil
			}),
			"disk.reserve.show": control.Op(func(context.Context, control.Nothing) (int64, error) {
				return int64(n.Settings.DiskReserve), nil
			}),
		},
		Reads: []string{"activity.list", "disk.reserve.show"},
		Jobs: feature.Loop("sample the activity", work.Internal, func(ctx context.Context) {
			n.metrics.WatchActivity(ctx, n.Now)
		}),
		None: feature.Findings,
	}
}

// mountAdministration mounts the administration pages.
func (n *Node) mountAdministration() error {
	operations := administration{n, n.operations()}
	if err := n.shell.MountBlockLists(blockLists{operations}); err != nil {
		return err
	}
	_, err := admin.New(n.shell, operations, n.Store, n.Now)
	return err
}

// Operate implements [admin.Operations]. It runs the named operation on behalf of an account, and
// reports it to the journal. in and out pass through JSON, as on the control socket.
func (a administration) Operate(
	ctx context.Context, by storage.Account, name string, in, out any,
) error {
	do, known := a.operations[name]
	if !known {
		return &storage.Error{
			Op:   name,
			Kind: storage.KindInternal,
			Err:  fmt.Errorf("there is no such operation"),
		}
	}

	body, err := json.Marshal(in)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, control.Timeout)
	defer cancel()

	result, err := do(journal.WithActor(ctx, by.Address), body)
	a.node.journal.NoteChange(by.Address, control.AuditName(name, body), control.SubjectOf(body), err)
	if err != nil {
		return err
	}

	answer, err := json.Marshal(result)
	if err != nil {
		return err
	}
	if _, forms := out.(*map[string]any); forms && (len(answer) == 0 || answer[0] != '{') {
		return nil // forms display only JSON objects
	}
	return json.Unmarshal(answer, out)
}
