package auth

import (
	"container/list"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"trivet/internal/base/work"
	"trivet/storage"
)

// Bans stores a [Guard]'s cluster-wide data. [storage.Store] implements it. Banned is called for
// every connection and must answer from memory.
type Bans interface {
	Banned(ctx context.Context, address netip.Addr) (storage.Ban, bool, error)
	AddBan(ctx context.Context, b storage.Ban, force bool) error
	RememberLogins(ctx context.Context, logins []storage.GoodLogin) error
	HasLoggedIn(ctx context.Context, network netip.Prefix) (bool, error)
}

// Offence is a kind of client misbehavior. Its value is the number of penalty points.
type Offence int

// The offences.
const (
	OffenceUnknownRecipient Offence = 1
	OffenceFailedLogin      Offence = 1
	OffenceProtocol         Offence = 5  // too many errors in a session
	OffenceEarlyTalk        Offence = 5  // spoke before the greeting
	OffenceHarvest          Offence = 10 // too many unknown recipients in a session
)

// GuardConfig holds a [Guard]'s limits. A zero value disables the limit. Start from [DefaultGuard].
type GuardConfig struct {
	Offences    int           // points in OffenceTime after which a network is banned
	OffenceTime time.Duration // period over which points decay linearly
	BanTime     time.Duration // duration of a ban; 0 disables bans
	Connections int           // connections a network may open in a minute
	Commands    int           // SMTP commands a network may send in a minute before it is slowed down
	FreeGuesses int           // points without delay; each further point doubles the delay
	MaxDelay    time.Duration // the longest of these delays

	Node   string           // this node's name, for the list of bans
	Logger *slog.Logger     // nil: slog.Default
	Now    func() time.Time // nil: time.Now
}

// DefaultGuard returns limits suited to a host on the internet.
func DefaultGuard() GuardConfig {
	return GuardConfig{Offences: 100, OffenceTime: time.Hour, BanTime: 24 * time.Hour, Connections: 300, Commands: 12_000,
		FreeGuesses: 5, MaxDelay: 5 * time.Second}
}

const (
	// guardEntries limits the tracked networks, to about 10 MiB. The least recently active network
	// is evicted.
	guardEntries = 65536
	firstDelay   = 100 * time.Millisecond // delay of the first refusal after the free guesses
	loginPause   = 100 * time.Millisecond // for batching logins into one command
	guardQueue   = 1000                   // bans and logins that wait for Run; more are dropped
	// loginAgain is the interval after which the same login is recorded again.
	loginAgain = 7 * 24 * time.Hour
)

// Guard defends against abusive networks. It counts their offences across all of a node's
// protocols, slows them down, and bans them cluster-wide. It never bans loopback or a network with
// a successful login. It is safe for concurrent use.
type Guard struct {
	cfg  GuardConfig
	bans Bans

	mu     sync.Mutex
	counts map[netip.Prefix]*list.Element // of *conduct
	recent *list.List                     // most recently active in front
	logins map[storage.GoodLogin]time.Time

	wanted chan storage.Ban
	fresh  chan storage.GoodLogin
}

// conduct holds a network's recent activity.
type conduct struct {
	network     netip.Prefix
	offences    leaky
	connections leaky
	commands    leaky
	banned      time.Time // no new ban is requested before this time
}

// leaky is a leaky-bucket counter.
type leaky struct {
	level float64
	at    time.Time
}

// add drains the bucket at the rate of limit every per, adds n, and returns the new level.
func (l *leaky) add(n float64, limit int, per time.Duration, now time.Time) float64 {
	if !l.at.IsZero() {
		l.level = max(0, l.level-float64(limit)*now.Sub(l.at).Seconds()/per.Seconds())
	}
	l.level, l.at = l.level+n, now
	return l.level
}

// NewGuard returns a Guard. Call [Guard.Run] to store its bans and logins.
func NewGuard(bans Bans, cfg GuardConfig) *Guard {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	return &Guard{cfg: cfg, bans: bans, counts: map[netip.Prefix]*list.Element{}, recent: list.New(), logins: map[storage.GoodLogin]time.Time{},
		wanted: make(chan storage.Ban, guardQueue), fresh: make(chan storage.GoodLogin, guardQueue)}
}

// of returns the conduct of a client, or nil for one that is not counted. g.mu is held.
func (g *Guard) of(remote net.Addr) *conduct {
	ip, ok := addressOf(remote)
	if !ok || ip.IsLoopback() {
		return nil
	}
	network := storage.Network(ip)
	element, ok := g.counts[network]
	if !ok {
		element = g.recent.PushFront(&conduct{network: network})
		g.counts[network] = element
		if g.recent.Len() > guardEntries {
			last := g.recent.Back()
			g.recent.Remove(last)
			delete(g.counts, last.Value.(*conduct).network)
		}
	}
	g.recent.MoveToFront(element)
	return element.Value.(*conduct)
}

// Admit counts a connection and returns an error if it must be refused. The error text may be shown
// to the client.
func (g *Guard) Admit(ctx context.Context, remote net.Addr) error {
	ip, ok := addressOf(remote)
	if !ok || ip.IsLoopback() {
		return nil
	}
	if ban, banned, err := g.bans.Banned(ctx, ip); err == nil && banned {
		if ban.Expires.IsZero() {
			return fmt.Errorf("%s is banned here", ban.Network)
		}
		return fmt.Errorf("%s is banned here until %s", ban.Network, ban.Expires.UTC().Format("2006-01-02 15:04 MST"))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if c := g.of(remote); g.cfg.Connections > 0 && c.connections.add(1, g.cfg.Connections, time.Minute, g.cfg.Now()) > float64(g.cfg.Connections) {
		return fmt.Errorf("too many connections in a minute from %s", c.network)
	}
	return nil
}

// Command counts a command and returns how long to delay it.
func (g *Guard) Command(remote net.Addr) time.Duration {
	if g.cfg.Commands <= 0 || Loopback(remote) {
		return 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	c := g.of(remote)
	if c == nil {
		return 0
	}
	over := c.commands.add(1, g.cfg.Commands, time.Minute, g.cfg.Now()) - float64(g.cfg.Commands)
	if over <= 0 {
		return 0
	}
	return min(time.Duration(over*float64(time.Minute)/float64(g.cfg.Commands)), max(g.cfg.MaxDelay, firstDelay))
}

// Offend counts an offence, requests a ban if the network has reached the limit, and returns how
// long to delay the reply.
func (g *Guard) Offend(remote net.Addr, what Offence) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	c := g.of(remote)
	if c == nil || g.cfg.OffenceTime <= 0 {
		return 0
	}
	now := g.cfg.Now()
	points := c.offences.add(float64(what), max(g.cfg.Offences, 1), g.cfg.OffenceTime, now)
	if g.cfg.Offences > 0 && g.cfg.BanTime > 0 && points >= float64(g.cfg.Offences) && now.After(c.banned) {
		c.banned = now.Add(time.Minute)
		select {
		case g.wanted <- storage.Ban{Network: c.network, Reason: "too many offences", Node: g.cfg.Node, Expires: now.Add(g.cfg.BanTime)}:
		default: // the next offence asks again
		}
	}
	return g.delay(points)
}

// delay returns the reply delay, which doubles with each point beyond FreeGuesses.
func (g *Guard) delay(points float64) time.Duration {
	over := int(points) - g.cfg.FreeGuesses
	if g.cfg.MaxDelay <= 0 || over <= 0 {
		return 0
	}
	delay := work.Backoff{First: firstDelay, Max: g.cfg.MaxDelay}.After(over)
	return min(delay, g.cfg.MaxDelay)
}

// LoggedIn records a successful login, which exempts the network from automatic bans.
func (g *Guard) LoggedIn(remote net.Addr, account int64) {
	ip, ok := addressOf(remote)
	if !ok || ip.IsLoopback() {
		return
	}
	login := storage.GoodLogin{Network: storage.Network(ip), Account: account}
	now := g.cfg.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	if at, known := g.logins[login]; known && now.Sub(at) < loginAgain {
		return
	}
	if len(g.logins) >= guardEntries {
		clear(g.logins) // at worst, logins are recorded again
	}
	g.logins[login] = now
	select {
	case g.fresh <- login:
	default:
		delete(g.logins, login)
	}
}

// Run stores bans and logins until ctx ends. A login from a new network is stored promptly so that
// no other node bans the network.
func (g *Guard) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case b := <-g.wanted:
			g.flush(ctx) // a recent login prevents the ban
			g.ban(ctx, b)
		case first := <-g.fresh:
			pause := time.NewTimer(loginPause)
			select {
			case <-ctx.Done():
			case <-pause.C:
			}
			pause.Stop()
			g.flush(ctx, first)
		}
	}
}

func (g *Guard) ban(ctx context.Context, b storage.Ban) {
	used, err := g.bans.HasLoggedIn(ctx, b.Network)
	if err == nil && !used {
		err = g.bans.AddBan(ctx, b, false)
	}
	switch {
	case used, storage.KindOf(err) == storage.KindDenied && err != nil:
		g.cfg.Logger.Info("not banned: somebody has logged in from there", "network", b.Network)
	case err != nil:
		g.cfg.Logger.Warn("ban failed; will retry at the next offence", "network", b.Network, "error", err)
	default:
		g.acquit(b.Network) // so that old offences do not renew a lifted ban
		g.cfg.Logger.Warn("banned", "network", b.Network, "until", b.Expires, "reason", b.Reason)
	}
}

// acquit forgets the offences of a network.
func (g *Guard) acquit(network netip.Prefix) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if element, ok := g.counts[network]; ok {
		element.Value.(*conduct).offences = leaky{}
	}
}

// flush stores the queued logins in one command.
func (g *Guard) flush(ctx context.Context, batch ...storage.GoodLogin) {
	for {
		select {
		case l := <-g.fresh:
			batch = append(batch, l)
			continue
		default:
		}
		break
	}
	if len(batch) == 0 {
		return
	}
	if err := g.bans.RememberLogins(ctx, batch); err != nil {
		g.cfg.Logger.Warn("cannot record logins; will retry at the next login", "logins", len(batch), "error", err)
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, l := range batch {
			delete(g.logins, l)
		}
	}
}
