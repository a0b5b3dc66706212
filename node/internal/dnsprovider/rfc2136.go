package dnsprovider

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

const (
	connectTimeout = 5 * time.Second
	tsigFudge      = 300 // seconds of clock skew that a signature tolerates
)

// updateServer is the backend for dynamic updates (RFC 2136). It reads by queries, so its key needs
// no right to transfer the zone, and it makes each change in one atomic update.
type updateServer struct{ Provider }

// session is a connection to an updateServer.
type session struct {
	Provider
	conn net.Conn
}

// connect calls do with a session that ends with ctx.
func (u updateServer) connect(ctx context.Context, do func(session) error) error {
	resolver, err := u.newResolver()
	if err != nil {
		return err
	}
	addresses, err := addressesOf(ctx, resolver, u.Server)
	if err != nil {
		return err
	}
	var conn net.Conn
	for _, address := range addresses {
		dialer := net.Dialer{Timeout: connectTimeout}
		if conn, err = dialer.DialContext(ctx, "tcp", address); err == nil {
			break
		}
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err = do(session{u.Provider, conn}); err != nil && ctx.Err() != nil {
		return fmt.Errorf("%s does not answer: %w", u.Server, ctx.Err())
	}
	return err
}

func (u updateServer) check(ctx context.Context) error {
	return u.connect(ctx, func(s session) error {
		_, err := s.inUse(u.Zone)
		return err
	})
}

func (u updateServer) list(ctx context.Context, names []string) (records []Record, err error) {
	err = u.connect(ctx, func(s session) error {
		for _, name := range names {
			found, err := s.recordsOf(name)
			if err != nil {
				return err
			}
			records = append(records, found...)
		}
		return nil
	})
	return records, err
}

func (u updateServer) change(ctx context.Context, _, remove, add []Record) error {
	update := new(dns.Msg).SetUpdate(u.Zone + ".")
	for _, r := range remove {
		update.Remove([]dns.RR{dns.Copy(r.native.(dns.RR))})
	}
	for _, r := range add {
		data := r.Value
		if r.Type == "TXT" {
			data = zoneText(data)
		}
		rr, err := dns.NewRR(fmt.Sprintf("%s. %d IN %s %s", r.Name, r.TTL, r.Type, data))
		if err != nil {
			return err
		}
		update.Insert([]dns.RR{rr})
	}
	return u.connect(ctx, func(s session) error {
		_, err := s.exchange(update)
		return err
	})
}

func (u updateServer) setTTL(ctx context.Context, records []Record, ttl int) error {
	changed := slices.Clone(records)
	for i := range changed {
		changed[i].TTL = ttl
	}
	return u.change(ctx, records, records, changed)
}

// recordsOf returns the records of a name, without those that the server makes from a wildcard.
func (s session) recordsOf(name string) ([]Record, error) {
	var records []Record
	for _, kind := range types {
		qtype := dns.StringToType[kind]
		query := new(dns.Msg).SetQuestion(name+".", qtype)
		query.RecursionDesired = false
		reply, err := s.exchange(query)
		if err != nil {
			return nil, err
		}
		if !reply.Authoritative {
			return nil, fmt.Errorf("%s is delegated to another zone, which needs its own provider", name)
		}
		for _, rr := range reply.Answer {
			if h := rr.Header(); h.Rrtype == qtype && strings.EqualFold(h.Name, name+".") {
				records = append(records, Record{name, kind, valueOf(rr), int(h.Ttl), rr})
			}
		}
		if reply.Rcode == dns.RcodeNameError || kind == "CNAME" && len(records) > 0 {
			break // the name has no other records
		}
	}
	if len(records) == 0 {
		return nil, nil
	}
	if used, err := s.inUse(name); err != nil || !used {
		return nil, err
	}
	return records, nil
}

func valueOf(rr dns.RR) string {
	if txt, ok := rr.(*dns.TXT); ok {
		return strings.Join(txt.Txt, "")
	}
	return strings.ToLower(strings.TrimPrefix(rr.String(), rr.Header().String()))
}

// inUse reports whether a name has records. It sends an update that has only this prerequisite,
// which wildcards do not satisfy (RFC 2136 section 2.4.4).
func (s session) inUse(name string) (bool, error) {
	update := new(dns.Msg).SetUpdate(s.Zone + ".")
	update.NameUsed([]dns.RR{&dns.ANY{Hdr: dns.RR_Header{Name: name + "."}}})
	reply, err := s.exchange(update)
	return err == nil && reply.Rcode == dns.RcodeSuccess, err
}

// exchange signs and sends a message. It returns the reply if that is signed too, and has the code
// NOERROR or NXDOMAIN.
func (s session) exchange(message *dns.Msg) (*dns.Msg, error) {
	key := s.credentials
	message.SetTsig(key.KeyName+".", key.Algorithm+".", tsigFudge, time.Now().Unix())
	// A dns.Conn chains its signatures as in a zone transfer, so each exchange needs a new one.
	wire := &dns.Conn{Conn: s.conn, TsigSecret: map[string]string{key.KeyName + ".": key.Secret}}
	if err := wire.WriteMsg(message); err != nil {
		return nil, err
	}
	reply, err := wire.ReadMsg()
	switch {
	case reply == nil:
		return nil, err
	case reply.Rcode != dns.RcodeSuccess && reply.Rcode != dns.RcodeNameError:
		return nil, s.refusal(reply)
	case err != nil:
		return nil, fmt.Errorf("invalid answer from %s: %w", s.Server, err)
	case reply.IsTsig() == nil:
		return nil, errors.New(s.Server + " did not sign its answer")
	}
	return reply, nil
}

// refusal explains a reply with an error code.
func (s session) refusal(reply *dns.Msg) error {
	code := reply.Rcode
	if signature := reply.IsTsig(); signature != nil && signature.Error != 0 {
		code = int(signature.Error)
	}
	key := s.credentials.KeyName
	cause := map[int]string{
		dns.RcodeBadSig:  "the secret of key " + key + " is wrong",
		dns.RcodeBadKey:  "it does not know key " + key + ", or does not allow it this change",
		dns.RcodeBadTime: "its clock differs from this node's",
		dns.RcodeRefused: "it does not serve the zone, or does not allow key " + key + " this change",
		dns.RcodeNotAuth: "it does not serve the zone, or does not allow key " + key + " this change",
	}[code]
	if cause == "" {
		cause = "see its log"
	}
	return fmt.Errorf("%s answers %s: %s", s.Server, dns.RcodeToString[code], cause)
}
