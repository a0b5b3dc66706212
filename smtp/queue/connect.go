package queue

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"trivet/storage"
)

// transaction opens a queued message for delivery to recipients.
func (w *worker) transaction(m storage.QueueMessage, recipients []storage.QueueRecipient) (*transaction, error) {
	body, err := w.q.cfg.Store.OpenBody(context.WithoutCancel(w.ctx), m.MessageID)
	if err != nil {
		return nil, err
	}
	out, err := newOutgoing(body)
	if err != nil {
		return nil, err
	}
	if m.Subscribed && w.q.cfg.LeaveFields != nil {
		if out, err = w.q.address(w.ctx, out, recipients[0].Address); err != nil {
			return nil, err
		}
	}
	path, err := w.q.returnPath(context.WithoutCancel(w.ctx), m)
	return &transaction{message: m, returnPath: path, recipients: recipients, body: out, fence: w.q.fence}, err
}

// fit converts the message to 7-bit if the server lacks 8BITMIME. A failure is stored in
// t.unconvertible and later fails the delivery.
func (w *worker) fit(t *transaction) {
	if w.client.ext.eightBit || t.converted || !t.body.hasEightBit() || t.needsUTF8() {
		return
	}
	if err := w.q.convert(context.WithoutCancel(w.ctx), t); err != nil {
		t.unconvertible = err
	}
}

// connect reuses or opens a connection, preferring a host that can accept the message.
func (w *worker) connect(t *transaction) error {
	if w.client != nil && w.client.messages < w.q.cfg.Limits.MessagesPerConnection {
		return w.switchHost(t)
	}
	w.drop()
	if err := w.dial(); err != nil {
		return err
	}
	return w.switchHost(t)
}

// switchHost moves to another host if the current host cannot accept the message and the other can.
// REQUIRETLS demands that all hosts be tried (RFC 8689 section 4.2.1). It fails if a host that
// might accept the message is temporarily unreachable.
func (w *worker) switchHost(t *transaction) error {
	refusal := w.client.unfit(t)
	if refusal == nil || len(w.route.hosts) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(w.q.life, w.q.cfg.Limits.Transaction)
	defer cancel()
	var worst error
	for _, h := range w.route.hosts {
		if h.name == w.client.host {
			continue
		}
		c, err := w.q.connectHost(ctx, w.route, h)
		if err != nil {
			worst = worse(worst, err)
			continue
		}
		if c.unfit(t) == nil {
			w.client.quit()
			w.client = c
			return nil
		}
		c.quit()
	}
	if response := replyOf(worst); worst != nil && !response.permanent() {
		return &sessionError{reply: response, err: worst}
	}
	return nil
}

// dial makes a connection to the first host that can be reached.
func (w *worker) dial() error {
	q := w.q
	now, retries := q.cfg.Now(), q.memory.retries()
	if response, down := q.memory.whyDown(w.key, now); down {
		return &sessionError{reply: response}
	}
	for _, h := range w.route.hosts {
		if c := q.idle.get(w.route, h); c != nil {
			w.client = c
			return nil
		}
	}
	ctx, cancel := context.WithTimeout(q.life, q.cfg.Limits.Transaction)
	defer cancel()
	var worst error
	for _, h := range w.route.hosts {
		c, err := q.connectHost(ctx, w.route, h)
		if err == nil {
			q.cfg.Observer.Connection("connected")
			w.client = c
			return nil
		}
		q.cfg.Observer.Connection("failed")
		q.memory.failed(h.name, now)
		worst = worse(worst, err)
		q.log.Info("cannot connect to mail server", "domain", w.domain, "host", h.name, "error", err)
	}
	if q.slots.workersOf(w.domain) > 1 && q.memory.paused("proven "+w.domain, now) {
		q.memory.pause("busy "+w.domain, now.Add(crowdPause))
		return errCrowded
	}
	response := replyOf(worst)
	q.memory.pause("suspect "+w.domain, now.Add(suspicion))
	if !response.permanent() {
		q.memory.down(w.key, response, now.Add(q.cfg.Limits.DestinationPause), retries)
	}
	return &sessionError{reply: response, err: worst}
}

// errCrowded means that the destination accepts mail on existing connections but refuses more.
var errCrowded = errors.New("the destination refuses more connections")

// crowdPause is how long no new connection is opened after errCrowded.
const crowdPause = 10 * time.Second

// worse returns the error to report, preferring a temporary failure: that host may recover.
func worse(a, b error) error {
	if a != nil && !replyOf(a).permanent() {
		return a
	}
	return b
}

// replyOf returns the reply to record for a failed connection. A 554 greeting is treated as
// temporary (RFC 5321 section 3.1), but 521 and 556 mean that the host never accepts mail (RFC
// 7504).
func replyOf(err error) reply {
	var session *sessionError
	if !errors.As(err, &session) {
		return localReply(451, "4.4.1", "%v", err)
	}
	r := session.reply
	if r.permanent() && r.enhanced == "" && r.code != 521 && r.code != 556 {
		r = localReply(451, "4.3.2", "session refused: %s", r)
	}
	return r
}

// connectHost connects to one host with the TLS level that the route requires.
func (q *Queue) connectHost(ctx context.Context, r *route, h *host) (*client, error) {
	addresses, refusal := q.addresses(ctx, r, h)
	if refusal != nil {
		return nil, &sessionError{reply: *refusal}
	}
	c, err := q.session(ctx, r, h, addresses, !q.memory.paused("clear "+h.name, q.cfg.Now()))
	var session *sessionError
	if errors.As(err, &session) && session.tls != "" && !h.mustEncrypt(r) {
		// RFC 7435: without a policy, fall back to cleartext.
		q.memory.pause("clear "+h.name, q.cfg.Now().Add(quirkAge))
		return q.session(ctx, r, h, addresses, false)
	}
	return c, err
}

// mustEncrypt reports whether the host requires TLS.
func (h *host) mustEncrypt(r *route) bool {
	return len(h.tlsa) > 0 || h.encrypt || r.needs > assuredNothing
}

// session connects, greets, and starts TLS if it is required, or if it is offered and useTLS is
// set.
func (q *Queue) session(ctx context.Context, r *route, h *host, addresses []netip.AddrPort, useTLS bool) (*client, error) {
	conn, err := q.dial(ctx, addresses)
	if err != nil {
		return nil, &sessionError{reply: localReply(451, "4.4.1", "connect to %s: %v", h.name, err), err: err}
	}
	remote := h.name
	if a := conn.RemoteAddr().String(); !h.literal.IsValid() {
		remote += " [" + a + "]"
	}
	// The connection may outlive the worker, so it uses the queue's context.
	c, err := newClient(q.life, conn, &q.cfg.Limits, q.cfg.Hostname, h.name, remote)
	if err != nil {
		return nil, err
	}
	if err := q.encrypt(ctx, c, r, h, useTLS); err != nil {
		c.close()
		return nil, err
	}
	if r.relay != nil && r.relay.User != "" {
		if err := c.authenticate(r.relay.User, r.relay.Password); err != nil {
			c.quit()
			return nil, err
		}
	}
	if q.memory.quirky(h.name, q.cfg.Now()) {
		c.plain, c.ext.chunking, c.ext.pipelining = true, false, false
	}
	return c, nil
}

// encrypt starts TLS and counts the outcome for TLS reports.
func (q *Queue) encrypt(ctx context.Context, c *client, r *route, h *host, useTLS bool) error {
	must := h.mustEncrypt(r)
	if r.relay != nil && r.relay.TLS == "none" {
		return nil
	}
	var err error
	switch {
	case !c.ext.startTLS && must:
		err = &sessionError{reply: localReply(451, "4.7.4", "%s offers no TLS, which its policy demands", h.name), tls: resultNoSTARTTLS}
	case !c.ext.startTLS:
		q.tls.count(r.policy, resultNoSTARTTLS, h.name, addressOf(c.conn))
		return nil
	case useTLS || must:
		err = c.startTLS(ctx, q.tlsConfig(h, r))
	}
	var session *sessionError
	if errors.As(err, &session) {
		q.tls.count(r.policy, session.tls, h.name, addressOf(c.conn))
		return err
	}
	if err != nil {
		return err
	}
	c.assured = q.assure(h, c.tls)
	if c.tls != nil {
		q.tls.count(r.policy, q.wouldFail(r, h, *c.tls), h.name, addressOf(c.conn))
	}
	return nil
}

func addressOf(c net.Conn) string {
	a, err := netip.ParseAddrPort(c.RemoteAddr().String())
	if err != nil {
		return ""
	}
	return a.Addr().Unmap().String()
}
