package backups

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"trivet/backup"
	"trivet/format/textfile"
	"trivet/internal/base/crypt"
	"trivet/internal/storage/pagepatch"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/engine"
)

// PathStream is the control socket endpoint that streams the state. The request body is a
// [streamRequest].
const PathStream = "/backup.stream"

// barrierTimeout limits how long a backup waits for this node to catch up with the cluster.
const barrierTimeout = 5 * time.Second

// settingBackupKey holds a secret key shared by all nodes. It decrypts the index of a backup, but
// not the data.
const settingBackupKey = "backup.key"

const (
	// settingSigningKey holds the seed of the key that signs backups.
	settingSigningKey = "backup.signing.key"
	// checksumBytes is how much an incremental backup may read only to record the state's checksum,
	// unless drills are scheduled.
	checksumBytes = 16 << 20
)

type (
	// stateRequest asks for a description of the state to back up.
	stateRequest struct {
		Encrypted bool   `json:"encrypted"`       // also return the cluster's index key
		Where     string `json:"where,omitempty"` // the destination, if a backup follows
	}
	// stateAbout is the response to a stateRequest.
	stateAbout struct {
		Node     string               `json:"node"`
		Release  string               `json:"release"`
		Lineage  string               `json:"lineage"`
		Origin   string               `json:"origin"`
		Sealed   []storage.SealedPack `json:"sealed"`
		Settings string               `json:"settings"`      // node.toml
		Key      string               `json:"key,omitempty"` // the cluster's index key; see settingBackupKey
		Behind   string               `json:"behind,omitempty"`
		Since    uint64               `json:"since,omitempty"`  // see [backup.Plan]
		Seed     []byte               `json:"seed,omitempty"`   // see settingSigningKey
		Drills   bool                 `json:"drills,omitempty"` // drills are scheduled
		Claims   bool                 `json:"claims,omitempty"` // the node's release has judge and report

		Encrypted bool `json:"encrypted,omitempty"` // the node's own files are
		Diverged  bool `json:"diverged,omitempty"`  // its history is not the cluster's

		judge  claimJudge
		report func(context.Context, outcome) (control.Nothing, error)
	}
	streamRequest struct {
		Without  []int64         `json:"without"` // sealed packs to omit, because the last backup has them
		Base     *pagepatch.Base `json:"base,omitempty"`
		Checked  uint64          `json:"checked,omitempty"`  // the log index of Base
		Checksum bool            `json:"checksum,omitempty"` // compute it at any cost
	}
	// streamCheck holds the node's findings on the state that it streams.
	streamCheck struct {
		Checksum     string   `json:"checksum,omitempty"`
		Schema       int      `json:"schema,omitempty"`
		Lost         int      `json:"lost,omitempty"` // see [backup.Backup]
		DamagedPacks []string `json:"damaged_packs,omitempty"`
		Newest       uint64   `json:"newest,omitempty"` // see [backup.Backup]
	}
	// stateStream is a stream of the state.
	stateStream struct {
		io.ReadCloser
		applied uint64
		size    int64
		lacks   []string // names of the databases that are missing
		mark    string   // see [pagepatch.Base]
		// tier reads tiered storage. It is nil if the node's release has none.
		tier  func(context.Context, tierRequest) ([]byte, error)
		check streamCheck
	}
)

// StateSource supplies a node's state to a backup.
type StateSource interface {
	about(ctx context.Context, in stateRequest) (stateAbout, error)
	stream(ctx context.Context, in streamRequest) (stateStream, error)
}

// nodeState is the state of the node of this process.
type nodeState struct{ *Scheduler }

// about describes the state, after waiting until this node has all acknowledged changes. If that
// fails, for example without a quorum, it describes the local state and sets Behind.
func (s nodeState) about(ctx context.Context, in stateRequest) (a stateAbout, err error) {
	barrierCtx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	if err := s.ReadBarrier(barrierCtx); err != nil {
		a.Behind = err.Error()
	}
	if in.Where != "" {
		if err := cmp.Or(s.checkPolicy(ctx, in.Encrypted), s.refuseUnmarked(ctx, in.Where)); err != nil {
			return a, err
		}
	}

	a.Node, a.Release = s.ID(), s.Version
	if a.Lineage, _, err = s.lineage(ctx); err != nil {
		return a, err
	}
	if a.Origin, err = s.origin(ctx); err != nil {
		return a, err
	}
	if a.Since, err = s.Store.Erasures.CleanFrom(ctx); err != nil {
		return a, err
	}
	if a.Sealed, err = s.Store.Machine().SealedPacks(); err != nil {
		return a, err
	}
	file, err := textfile.ReadFile(s.Dir.SettingsFile())
	if err != nil {
		return a, err
	}
	a.Settings = string(file)
	a.Encrypted = crypt.On()
	a.Diverged = s.Raft.Diverged() != nil
	a.Claims, a.judge, a.report = true, s.judgeClaims, s.noteOutcome
	var drills DrillSchedule
	if err := s.LoadSetting(ctx, settingDrills, &drills); err != nil {
		return a, err
	}
	a.Drills = drills.Every > 0
	if a.Seed, err = s.signingSeed(ctx, a.Behind == ""); err != nil {
		return a, err
	}
	if in.Encrypted {
		a.Key, err = s.backupKey(ctx)
	}
	return a, err
}

// signingSeed returns the seed of the signing key, or nil if there is none and none can be made now.
func (s *Scheduler) signingSeed(ctx context.Context, create bool) ([]byte, error) {
	seed, err := s.Store.Setting(ctx, settingSigningKey)
	if storage.KindOf(err) != storage.KindNotFound {
		return seed, err
	}
	if create {
		seed, _ = s.Secret(settingSigningKey)(ctx) // a full disk must not prevent the backup
	}
	return seed, nil
}

func (a stateAbout) signer() ed25519.PrivateKey {
	if a.Seed == nil {
		return nil
	}
	seed := sha256.Sum256(a.Seed)
	return ed25519.NewKeyFromSeed(seed[:])
}

func (s *Scheduler) backupKey(ctx context.Context) (string, error) {
	key, err := s.Store.Setting(ctx, settingBackupKey)
	if storage.KindOf(err) != storage.KindNotFound {
		return string(key), err
	}
	if key, _, err = backup.NewIdentity(); err != nil {
		return "", err
	}
	if s.Raft.Diverged() != nil { // it can store nothing, and no later backup builds on this one
		return string(key), nil
	}
	return string(key), s.Store.SetSetting(ctx, settingBackupKey, key)
}

func (s nodeState) stream(ctx context.Context, in streamRequest) (stateStream, error) {
	return streamOf(ctx, s.Store, in)
}

func streamOf(ctx context.Context, store *storage.Store, in streamRequest) (stateStream, error) {
	options := engine.StreamOptions{Without: in.Without, Base: in.Base, Checked: in.Checked, ChecksumBytes: checksumBytes}
	if in.Checksum {
		options.ChecksumBytes = math.MaxInt64
	}
	newest := store.Machine().Newest() // it rises only once the index of a stream has reached it
	state, err := store.Core.(*engine.Engine).StreamChecked(ctx, options)
	if err != nil {
		return stateStream{}, err
	}
	databases, err := store.Databases(ctx, false)
	if err != nil {
		return stateStream{}, errors.Join(err, state.Close())
	}
	var lacks []string
	for _, d := range databases {
		if slices.Contains(state.Lacks(), d.ID) {
			lacks = append(lacks, d.Name)
		}
	}
	mark := state.Mark()
	if state.Damaged > 0 || state.Unreadable != nil {
		lacks = append(lacks, backup.LacksDamaged)
		mark = "" // the next backup must not build on damaged pages
	}
	check := streamCheck{state.Checksum.Sum, state.Checksum.Schema, state.Damaged, state.DamagedPacks, max(newest, state.Index())}
	r, w := io.Pipe()
	go func() {
		_, err := state.WriteTo(w)
		w.CloseWithError(errors.Join(err, state.Close()))
	}()
	tier := func(ctx context.Context, in tierRequest) ([]byte, error) { return readTier(ctx, store.Tier, in) }
	return stateStream{r, state.Index(), state.Size(), lacks, mark, tier, check}, nil
}

// Response headers of PathStream. The response also has a Content-Length, so that truncation is
// detected.
const (
	headerApplied = "Trivet-Applied-Index"
	headerLacks   = "Trivet-Lacks"
	headerMark    = "Trivet-Mark"
	headerCheck   = "Trivet-Check" // a streamCheck
	headerTier    = "Trivet-Tier"  // set if the node serves PathTier
)

// ServeState streams the state to a command that makes a backup.
func (s *Scheduler) ServeState(w http.ResponseWriter, r *http.Request) {
	var in streamRequest
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, control.MaxRequest)).Decode(&in)
	if err != nil {
		control.Respond(w, nil, &storage.Error{
			Op:   "read the request",
			Kind: storage.KindInvalid,
			Err:  err,
		})
		return
	}
	state, err := nodeState{s}.stream(r.Context(), in)
	if err != nil {
		control.Respond(w, nil, err)
		return
	}
	defer state.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set(headerApplied, strconv.FormatUint(state.applied, 10))
	w.Header()[headerLacks] = state.lacks
	w.Header().Set(headerMark, state.mark)
	check, _ := json.Marshal(state.check) // strings and numbers
	w.Header().Set(headerCheck, string(check))
	w.Header().Set(headerTier, "1")
	w.Header().Set("Content-Length", strconv.FormatInt(state.size, 10))
	if _, err := io.Copy(w, state); err != nil && r.Context().Err() == nil {
		s.Log.Warn("a backup was interrupted", "error", err)
	}
}

// ControlState is the state of a node that runs in another process.
type ControlState struct{ *control.Client }

func (c ControlState) about(ctx context.Context, in stateRequest) (a stateAbout, err error) {
	err = c.Do(ctx, "backup.about", in, &a)
	if a.Claims {
		a.judge = c.judgeClaims
		a.report = func(ctx context.Context, in outcome) (none control.Nothing, _ error) {
			return none, c.Ask(ctx, "backup.report", in, &none)
		}
	}
	return a, err
}

func (c ControlState) stream(ctx context.Context, in streamRequest) (stateStream, error) {
	response, err := c.Post(ctx, PathStream, in)
	if err != nil {
		return stateStream{}, err
	}
	applied, err := strconv.ParseUint(response.Header.Get(headerApplied), 10, 64)
	if err != nil { // not a stream, but an error response
		return stateStream{}, control.ReadRefusal(response)
	}
	state := stateStream{response.Body, applied, response.ContentLength,
		response.Header.Values(headerLacks), response.Header.Get(headerMark), nil, streamCheck{}}
	if err := json.Unmarshal([]byte(cmp.Or(response.Header.Get(headerCheck), "{}")), &state.check); err != nil {
		return stateStream{}, errors.Join(err, state.Close())
	}
	if response.Header.Get(headerTier) != "" {
		state.tier = c.readTier
	}
	return state, nil
}
