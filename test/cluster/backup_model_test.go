package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/s3test"
	"trivet/internal/testkit/seeds"
	"trivet/test/internal/harness"
)

const modelBackups = "s3://shelf/backups"

// backupModel is a node with encrypted continuous backups and tiered storage in S3.
type backupModel struct {
	harness.Office
	s3             *s3test.Server
	random         *rand.Rand
	key, recipient string
	setClock       func(offset string)
}

// TestBackupsThatAreOKRestore inflicts mishaps in a random order. Whenever doctor then calls the backups
// ok after a full check, a restore must give the node's state. Otherwise its advice must lead there.
func TestBackupsThatAreOKRestore(t *testing.T) {
	seed := seeds.First()
	m := newBackupModel(t, seed)
	mishaps := m.mishaps()
	rounds := harness.Size(1, 10)
	names := slices.Repeat(slices.Sorted(maps.Keys(mishaps)), rounds)
	m.random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for some := range slices.Chunk(names, 3) {
		for _, name := range some {
			t.Logf("seed %d: %s", seed, name)
			m.change(m.Office)
			mishaps[name]()
		}
		m.change(m.Office)
		m.Wait("repaired", m.restoresOrIsRepaired)
	}
	m.Verify() // no copy has deleted old mail
}

func newBackupModel(t *testing.T, seed uint64) *backupModel {
	m := &backupModel{Office: newBackupNode(t), s3: s3test.Start(t), random: rand.New(rand.NewPCG(seed, 53)),
		key: filepath.Join(t.TempDir(), "key")}
	t.Cleanup(m.Stop)
	m.setClock = m.WithClock()
	m.recipient = m.Value(m.Run("backup key "+m.key), "recipient")
	m.Run("database add --dialect auto shop")
	inDatabase(m.Office, "shop", "CREATE TABLE t (b BLOB)")
	harness.SendAll(t, m.At("smtp"), 4, harness.MailsTo("ann", 200, 500))
	m.RunAgainst(m.s3, "storage tier s3://shelf/old --after 0s")
	m.RunAgainst(m.s3, "backup schedule "+modelBackups+" --continuous --recipient "+m.recipient)
	m.Until("storage tier", `"messages":200,`)
	awaitFinding(m.Office, "ok")
	return m
}

func (m *backupModel) mishaps() map[string]func() {
	hoursAhead := 17520
	return map[string]func(){
		"a copy": func() {
			c := copyOf(m.Office)
			c.Start()
			defer c.Stop()
			m.change(c)
			m.backUp(c)
		},
		"a clone": func() {
			c := cloneOf(m.Office)
			m.change(c)
			_, _ = m.try(c.Data, "storage tier --off")
			m.backUp(c)
			m.prune(c)
			c.Kill()
		},
		"a clock ahead": func() {
			before := m.Value(m.Run("backup status"), "id")
			hoursAhead += 48 // no backup is due at the time of the previous jump
			m.setClock(fmt.Sprint(hoursAhead, "h"))
			m.Wait("backing up", func() bool { return m.Value(m.Run("backup status"), "id") != before })
			m.setClock("0s")
		},
		"a clock behind": func() {
			m.setClock("-17520h")
			m.backUp(m.Office)
			m.setClock("0s")
		},
		"a damaged blob":    func() { m.harm("data", flipByte) },
		"a damaged segment": func() { m.harm("log", flipByte) },
		"a lost object":     func() { m.harm([]string{"data", "log", "backups"}[m.random.IntN(3)], os.Remove) },
		"pruning": func() {
			m.backUp(m.Office)
			m.prune(m.Office)
		},
		"another tier": func() { m.RunAgainst(m.s3, fmt.Sprint("storage tier s3://shelf/old", m.random.Uint32())) },
	}
}

// try runs a command with the credentials of the bucket.
func (m *backupModel) try(data, line string) ([]byte, error) {
	cmd := m.Exec(m.T.Context(), append(strings.Fields(line), "--json", "--data", data)...)
	var stderr bytes.Buffer
	cmd.Env, cmd.Stderr = append(os.Environ(), m.s3.Env()...), &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", line, err, &stderr)
		m.T.Log(err)
	}
	return out, err
}

func (m *backupModel) backUp(n harness.Office) {
	_, _ = m.try(n.Data, "backup "+modelBackups+" --recipient "+m.recipient)
}

func (m *backupModel) prune(n harness.Office) {
	_, _ = m.try(n.Data, "backup prune "+modelBackups+" --days 1")
}

func (m *backupModel) change(n harness.Office) {
	harness.SendAll(m.T, n.At("smtp"), 1, []harness.Mail{harness.NewMail(m.random.Uint64(), 20_000, "ann@"+domain)})
	inDatabase(n, "shop", "INSERT INTO t VALUES (randomblob(5000))")
}

// harm applies a fault to a third of the objects below a prefix, and at least to one.
func (m *backupModel) harm(prefix string, fault func(path string) error) {
	paths := filesIn(filepath.Join(m.s3.Dir, "backups", prefix), 1)
	order := rand.New(rand.NewPCG(m.random.Uint64(), 0)).Perm(len(paths))
	for _, i := range order[:(len(paths)+2)/3] {
		if err := fault(paths[i]); !os.IsNotExist(err) {
			m.Must(err)
		}
	}
}

// recordedState is the output of verify, restore and drill, as far as the model compares it.
type recordedState struct {
	harness.Verification
	Index  uint64 `json:"applied_index"`
	Octets int64
	Backup any
}

func (m *backupModel) state(data, line string) (s recordedState) {
	out, err := m.try(data, line)
	m.Must(err)
	m.Must(json.Unmarshal(out, &s))
	return s
}

// restoresOrIsRepaired makes a full check. If the backups are ok, it compares a restore with the node.
// Otherwise it follows doctor's advice, and returns false.
func (m *backupModel) restoresOrIsRepaired() bool {
	want := m.state(m.Data, "verify")
	m.Wait("shipped", func() bool {
		var status struct{ Restorable struct{ Index uint64 } }
		m.Must(json.Unmarshal([]byte(m.Run("backup status")), &status))
		return status.Restorable.Index >= want.Index
	})
	_, _ = m.try(m.Data, "backup verify "+modelBackups)
	finding := examine(m.Node)
	m.T.Log(finding)
	switch {
	case strings.HasPrefix(finding, "ok"):
		m.restores(want)
		return true
	case strings.Contains(finding, "a second writer"):
		m.Run("backup claim")
	}
	m.backUp(m.Office)
	return false
}

func (m *backupModel) restores(want recordedState) {
	dir, source := m.T.TempDir(), modelBackups+" --identity "+m.key
	base := m.state(dir, "restore "+source).Backup.(map[string]any)
	got := m.state(dir, "verify")
	// A restore changes some tables on purpose, so the whole checksum is that of a drill.
	for name, digest := range want.Tables {
		if strings.HasPrefix(name, "databases/") && got.Tables[name] != digest {
			m.T.Errorf("%s is restored with another checksum", name)
		}
	}
	at := fmt.Sprintf("%s@%d", base["id"], want.Index)
	isLater := uint64(base["applied_index"].(float64)) > want.Index
	if isLater { // a backup has followed meanwhile, and the shipped log may not reach it yet
		at = fmt.Sprint(base["id"])
	}

	drilled := m.state(dir, fmt.Sprintf("backup restore-test %s --at %s", source, at))
	if got.Messages != want.Messages || got.Octets != want.Octets || !isLater && drilled.Checksum != want.Checksum {
		m.T.Errorf("restored %d messages and the checksum %s, want %d and %s", got.Messages, drilled.Checksum, want.Messages, want.Checksum)
	}
}
