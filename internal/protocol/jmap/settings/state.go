package settings

import (
	"fmt"
	"hash/crc32"
	"maps"
	"strings"

	"trivet/internal/protocol/jmap"
)

// maxListed is the number of records above which a state is only a hash, so that it fits into a push
// message. The changes since such a state cannot be calculated.
const maxListed = 32

// snapshot maps the ids of records to their hashes.
type snapshot map[string]string

func snapshotOf(records []jmap.Record) snapshot {
	s := snapshot{}
	for _, r := range records {
		s[r["id"].(string)] = hash(r)[:10]
	}
	return s
}

func hash(v any) string {
	sum, _ := jmap.HashState(v) // all values here can be encoded
	return sum
}

// state returns entries of the form "id.hash_", and a checksum.
func (s snapshot) state() string {
	if len(s) > maxListed {
		return hash(s)
	}
	var b []byte
	for _, id := range jmap.SortedKeys(s) {
		b = fmt.Appendf(b, "%s.%s_", id, s[id])
	}
	return fmt.Sprintf("%s%08x", b, crc32.ChecksumIEEE(b))
}

// differences returns the ids of the records that are not equal in both snapshots, in order.
func (s snapshot) differences(other snapshot) []string {
	all := maps.Clone(s)
	maps.Copy(all, other)
	maps.DeleteFunc(all, func(id, _ string) bool { return s[id] == other[id] })
	return jmap.SortedKeys(all)
}

// changes returns the changes that lead from an earlier state to s.
func (s snapshot) changes(args *jmap.ChangesArgs) (*jmap.ChangesResponse, error) {
	r := args.Response(s.state())
	if r.NewState == args.SinceState {
		return r, nil
	}
	known := snapshot{}
	for _, entry := range strings.SplitN(args.SinceState, "_", maxListed+1) {
		if id, sum, ok := strings.Cut(entry, "."); ok {
			known[id] = sum
		}
	}
	if known.state() != args.SinceState {
		return nil, jmap.ErrCannotCalculate
	}
	ids := s.differences(known)
	for _, id := range ids[:min(len(ids), args.Limit())] {
		r.Add(id, known[id] != "", s[id] != "")
		known[id] = s[id]
		if s[id] == "" {
			delete(known, id)
		}
	}
	r.NewState, r.HasMoreChanges = known.state(), len(ids) > args.Limit()
	return r, nil
}
