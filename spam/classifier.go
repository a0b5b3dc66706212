package spam

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"trivet/storage/message"
)

// Limits of the classifier.
const (
	// MaxLoaded is the number of models, of 1 MiB each, cached in memory. The least recently used
	// are evicted.
	MaxLoaded = 64
	// MaxShared and MaxPersonal limit the points from the server-wide model and from the account's
	// model.
	MaxShared   = 1.5 // too little to reach Junk alone, since users disagree about spam
	MaxPersonal = 8
	// MatureLessons is the number of both ham and spam messages that an account must have trained
	// before mail is rejected for its content.
	MatureLessons = 200
)

// Host is the account ID of the server-wide model, which helps accounts with little training.
const Host int64 = 0

// Stored is the serialised form of a model.
type Stored struct {
	Account   int64
	Version   int64 // 0 if untrained
	Ham, Spam int64
	Head      []byte
	Slots     []byte
}

// Ledger stores the models and the queue of lessons. The replicated state implements it.
type Ledger interface {
	// Key returns the key for hashing features, or nil if nothing has been trained yet.
	Key(ctx context.Context) (*Key, error)
	// Generation returns a number that grows whenever a model may have changed. It is called for
	// every message.
	Generation() uint64
	// Version returns the version of an account's model, or 0 if there is none.
	Version(ctx context.Context, account int64) (int64, error)
	Model(ctx context.Context, account int64) (Stored, error)

	// Lessons returns the queued lessons, oldest first.
	Lessons(ctx context.Context, limit int) ([]Lesson, error)
	// Message opens a stored message. An error that wraps [io.EOF] means that it has been deleted.
	Message(ctx context.Context, id int64) (Body, error)
	// Share returns how many more lessons an account may contribute to the server-wide model.
	Share(ctx context.Context, account int64) (int64, error)
	// Train commits the result of training atomically.
	Train(ctx context.Context, t Training) error
}

// Body is a stored message.
type Body interface {
	io.ReaderAt
	io.Closer
	Size() int64
}

// Classifier scores messages with their recipients' models and the server-wide model. It implements
// [Content], and is safe for concurrent use.
type Classifier struct {
	ledger Ledger
	key    atomic.Pointer[Key]

	mu     sync.Mutex // protects loaded, clock and each entry's used
	loaded map[int64]*cachedModel
	clock  int64 // grows with every use
}

// cachedModel is a model in memory.
type cachedModel struct {
	mu    sync.Mutex // lets one caller reload the model; readers of a current one take no lock
	model atomic.Pointer[snapshot]
	used  int64 // Classifier.clock at the last use
}

// snapshot is a model as of some generation.
type snapshot struct {
	*Model
	version    int64
	generation uint64
}

// NewClassifier returns a Classifier that reads its models from ledger.
func NewClassifier(ledger Ledger) *Classifier {
	return &Classifier{ledger: ledger, loaded: map[int64]*cachedModel{}}
}

// Classify implements [Content].
func (c *Classifier) Classify(ctx context.Context, m *Message) (func(Recipient) (Opinion, error), error) {
	host, err := c.model(ctx, Host)
	if err != nil {
		return nil, err
	}

	var features Features // extracted when a trained model first needs them
	extractOnce := func() error {
		if features != nil {
			return nil
		}

		key, err := c.keyOf(ctx)
		if err != nil {
			return err
		}

		features, err = extract(nil, *key, m)
		return err
	}

	return func(to Recipient) (Opinion, error) {
		own := &Model{}
		if to.Account != Host {
			if own, err = c.model(ctx, to.Account); err != nil {
				return neutral(), err
			}
		}

		if host.slots == nil && own.slots == nil {
			return neutral(), nil
		}
		if err := extractOnce(); err != nil {
			return neutral(), err
		}
		return opinion(host, own, features), nil
	}, nil
}

// opinion combines the scores of both models. The more the account has trained, the less the
// server-wide model counts.
func opinion(host, own *Model, features Features) Opinion {
	o := neutral()
	if len(host.weights)+len(own.weights) > 0 {
		o.host, o.own = host, own
	}

	taught := min(own.Ham, own.Spam)
	o.Shared = clip(host.judge(features), MaxShared) * own.reliance()
	o.Personal = clip(own.judge(features), MaxPersonal)
	if o.Shared > 0 && o.Personal > 0 { // the models share lessons, so only the stronger counts
		o.confirmed = min(o.Shared, o.Personal)
		o.Personal -= o.confirmed
	}

	o.Mature = min(own.Ham, own.Spam) >= MatureLessons
	if taught > 0 {
		o.Floor = own.floor()
	}

	if o.Shared == 0 && o.Personal == 0 {
		return o // neither model has learned both kinds
	}

	what := "unwanted"
	if o.Shared+o.Personal < 0 {
		what = "wanted"
	}

	o.Text = fmt.Sprintf("it looks like %s mail, after %d wanted and %d unwanted messages of this account", what, own.Ham, own.Spam)
	if taught == 0 {
		o.Text = fmt.Sprintf("it looks like %s mail, after %d wanted and %d unwanted messages of this server", what, host.Ham, host.Spam)
	}
	return o
}

// reliance returns how much the server-wide model counts beside this one, from 1 towards 0.
func (m *Model) reliance() float64 {
	return dampingMessages / (float64(min(m.Ham, m.Spam)) + dampingMessages)
}

// judge returns the model's points for a message. To a model that has seen little spam, every new
// kind of spam looks like ham, so its negative points are limited.
func (m *Model) judge(features Features) float64 {
	return max(m.points(m.score(features).total), -MaxPersonal*float64(m.Spam)/MatureLessons)
}

// clip limits x to the range from -most to most.
func clip(x, most float64) float64 { return max(-most, min(most, x)) }

// keyOf returns the key for hashing features. It exists once any model is trained, and never
// changes.
func (c *Classifier) keyOf(ctx context.Context) (*Key, error) {
	if key := c.key.Load(); key != nil {
		return key, nil
	}

	key, err := c.ledger.Key(ctx)
	if err != nil {
		return nil, err
	}
	if key == nil {
		return nil, errNoKey
	}

	c.key.Store(key)
	return key, nil
}

// model returns the current model of an account. A stored model that cannot be parsed counts as
// untrained.
func (c *Classifier) model(ctx context.Context, account int64) (*Model, error) {
	generation := c.ledger.Generation()
	l := c.cacheEntry(account)
	if s := l.model.Load(); s != nil && s.generation == generation {
		return s.Model, nil
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	known := l.model.Load()
	if known != nil && known.generation == generation {
		return known.Model, nil
	}

	version, err := c.ledger.Version(ctx, account)
	if err != nil {
		return nil, err
	}

	next := &snapshot{version: version, generation: generation}
	switch {
	case known != nil && known.version == version:
		next.Model = known.Model
	case version == 0:
		next.Model = &Model{}
	default:
		stored, err := c.ledger.Model(ctx, account)
		if err != nil {
			return nil, err
		}
		next.version = stored.Version
		if next.Model, err = readModel(stored.Head, stored.Slots); err != nil {
			next.Model = &Model{}
		}
	}

	l.model.Store(next)
	return next.Model, nil
}

// cacheEntry returns the cache entry for an account's model, creating it if necessary.
func (c *Classifier) cacheEntry(account int64) *cachedModel {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.clock++
	l := c.loaded[account]
	if l == nil {
		if len(c.loaded) >= MaxLoaded {
			c.evict()
		}
		l = &cachedModel{}
		c.loaded[account] = l
	}

	l.used = c.clock
	return l
}

// evict drops the least recently used quarter of the models, except the server-wide one.
func (c *Classifier) evict() {
	accounts := slices.SortedFunc(maps.Keys(c.loaded), func(a, b int64) int { return cmp.Compare(c.loaded[a].used, c.loaded[b].used) })
	for _, account := range accounts[:MaxLoaded/4] {
		if account != Host {
			delete(c.loaded, account)
		}
	}
}

// Summary holds the statistics of a model.
type Summary struct {
	Ham   uint32  `json:"ham"`
	Spam  uint32  `json:"spam"`
	Floor float64 `json:"floor"` // spam probability that at most one in a thousand ham messages exceeded
}

// Summarize returns the statistics in a serialised model head. An empty head yields the zero
// Summary.
func Summarize(head []byte) (Summary, error) {
	m := Model{}
	if len(head) == 0 {
		return Summary{}, nil
	}
	if err := m.unmarshalHead(head); err != nil {
		return Summary{}, err
	}

	m.settle()
	return Summary{m.Ham, m.Spam, Probability(m.floor())}, nil
}

// storedFeatures extracts the features of a stored message.
func storedFeatures(key Key, body Body) (Features, error) {
	m, err := message.ScanParts(io.NewSectionReader(body, 0, body.Size()))
	if err != nil {
		return nil, err
	}

	header := make([]byte, min(m.HeaderSize, 2*maxHeader))
	if n, err := body.ReadAt(header, 0); n < len(header) {
		return nil, err
	}
	return Extract(nil, key, header, body, m)
}
