package migrate

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/storage"
)

// tree lists the mailboxes of the target account.
type tree struct {
	ids     map[string]string // mailbox identity by name; identities survive renames and are never reused
	names   map[string]string // mailbox name by identity
	uses    map[storage.SpecialUse]string
	special map[string]bool // names of INBOX and the mailboxes in uses
}

const quotedName = `(?:"((?:[^"\\]|\\.)*)"|(\S+))`

var (
	listLine   = regexp.MustCompile(`^\* LIST \(([^)]*)\) "/" ` + quotedName)
	statusLine = lazyregexp.New(`^\* STATUS ` + quotedName +
		` \(MAILBOXID \((\S+)\) UIDVALIDITY (\d+)\)`)
	unquoter = strings.NewReplacer(`\\`, `\`, `\"`, `"`)
)

// identity lists the STATUS items that identify a mailbox.
const identity = "(MAILBOXID UIDVALIDITY)"

// list reads the answers to a LIST or STATUS command into t.
func (d *Session) list(t *tree, command string) error {
	lines, err := d.do(command)
	for _, line := range lines {
		if m := statusLine.FindStringSubmatch(line); m != nil {
			name, id := m[2]+unquoter.Replace(m[1]), m[3]+"."+m[4]
			t.ids[name], t.names[id] = id, name
		} else if m := listLine.FindStringSubmatch(line); m != nil {
			t.noteUses(m[3]+unquoter.Replace(m[2]), strings.Fields(m[1]))
		}
	}
	return err
}

func (t *tree) noteUses(name string, attributes []string) {
	for _, use := range sourceUses {
		if slices.Contains(attributes, string(use)) && !isShared(name) {
			t.uses[use], t.special[name] = name, true
		}
	}
}

// tree lists all mailboxes that can be opened.
func (d *Session) tree() (*tree, error) {
	t := &tree{ids: map[string]string{}, names: map[string]string{},
		uses: map[storage.SpecialUse]string{}, special: map[string]bool{storage.Inbox: true}}
	return t, d.list(t, `LIST "" "*" RETURN (STATUS `+identity+")")
}

// isShared reports whether a name is in the namespace of other users' mailboxes.
func isShared(name string) bool {
	return strings.HasPrefix(name+storage.Delimiter, storage.OthersPrefix)
}

// parentOf returns the name of a mailbox's parent, or "".
func parentOf(name string) string { return name[:max(strings.LastIndex(name, storage.Delimiter), 0)] }

func isBelow(name, parent string) bool { return strings.HasPrefix(name, parent+storage.Delimiter) }

// create makes a mailbox, subscribes to it and adds it to t.
func (d *Session) create(t *tree, name string) error {
	_, err := d.do("CREATE " + quoteIMAP(name))
	// It may have been made as the parent of another.
	if err == nil || strings.Contains(err.Error(), "[ALREADYEXISTS]") {
		_, err = d.do("SUBSCRIBE " + quoteIMAP(name))
	}
	if err != nil {
		return err
	}
	return d.list(t, "STATUS "+quoteIMAP(name)+" "+identity)
}

var appendLimit = regexp.MustCompile(` APPENDLIMIT=(\d+)`)

// appendLimit returns the server's APPENDLIMIT. The server disconnects if it is far exceeded.
func (d *Session) appendLimit() (int64, error) {
	lines, err := d.do("CAPABILITY")
	if m := appendLimit.FindStringSubmatch(strings.Join(lines, " ")); m != nil {
		return strconv.ParseInt(m[1], 10, 64)
	}
	return math.MaxInt64, err
}

// contents maps the UIDs of a mailbox to message sizes.
type contents map[uint32]int64

func (c contents) uids() []uint32 { return slices.Sorted(maps.Keys(c)) }

func (c contents) has(uid uint32) bool {
	_, ok := c[uid]
	return ok
}

// bySize groups the wanted UIDs, in ascending order.
func (c contents) bySize(wanted func(uid uint32) bool) map[int64][]uint32 {
	groups := map[int64][]uint32{}
	for _, uid := range c.uids() {
		if wanted(uid) {
			groups[c[uid]] = append(groups[c[uid]], uid)
		}
	}
	return groups
}

var (
	sizeLine  = lazyregexp.New(`^\* \d+ FETCH \(UID (\d+) RFC822\.SIZE (\d+)\)`)
	limitCode = lazyregexp.New(`^\S+ OK \[MESSAGELIMIT \d+ (\d+)\]`)
)

// open selects a mailbox with SELECT or EXAMINE, and lists its messages.
func (d *Session) open(command, name string) (contents, error) {
	if _, err := d.do(command + " " + quoteIMAP(name)); err != nil {
		return nil, err
	}
	found := contents{}
	for last := uint64(math.MaxUint32); last > 0; {
		lines, err := d.do(fmt.Sprintf("UID FETCH 1:%d (RFC822.SIZE)", last))
		if err != nil {
			return nil, err
		}
		for _, line := range lines {
			if m := sizeLine.FindStringSubmatch(line); m != nil {
				uid, _ := strconv.ParseUint(m[1], 10, 32)
				found[uint32(uid)], _ = strconv.ParseInt(m[2], 10, 64)
			}
		}
		lowest := uint64(1)
		if m := limitCode.FindStringSubmatch(lines[len(lines)-1]); m != nil {
			lowest, _ = strconv.ParseUint(m[1], 10, 32)
		}
		last = min(last, max(lowest, 1)) - 1
	}
	return found, nil
}

// uidSets writes UIDs as sets that are within any server's MESSAGELIMIT (RFC 9738).
func uidSets(uids []uint32) (sets []string) {
	for chunk := range slices.Chunk(uids, 1000) {
		var set []byte
		for _, uid := range chunk {
			set = fmt.Appendf(set, ",%d", uid)
		}
		sets = append(sets, string(set[1:]))
	}
	return sets
}

// store adds ('+') or removes ('-') flags of messages of the selected mailbox.
func (d *Session) store(uids []uint32, sign byte, flags string) error {
	if flags == "" {
		return nil
	}
	for _, set := range uidSets(uids) {
		_, err := d.do(fmt.Sprintf("UID STORE %s %cFLAGS.SILENT (%s)", set, sign, flags))
		if err != nil {
			return err
		}
	}
	return nil
}

// expunge deletes messages of the selected mailbox.
func (d *Session) expunge(uids []uint32) error {
	err := d.store(uids, '+', `\Deleted`)
	for _, set := range uidSets(uids) {
		if err == nil {
			_, err = d.do("UID EXPUNGE " + set)
		}
	}
	return err
}

// body reads a message of the selected mailbox.
func (d *Session) body(uid uint32) ([]byte, error) {
	var out bytes.Buffer
	err := d.fetchBodies(strconv.Itoa(int(uid)), func(_ outgoing, r io.Reader) error {
		_, err := out.ReadFrom(r)
		return err
	})
	return out.Bytes(), err
}
