package node

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/mail"
	"strings"

	"trivet/internal/base/dnspurpose"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/submit"
	"trivet/internal/node/entrance"
	"trivet/node/certs"
	"trivet/node/control"
	"trivet/node/outbound"
	"trivet/node/zone"
	"trivet/storage"
	"trivet/web"
)

// mountSetup mounts the setup wizard.
func (n *Node) mountSetup() error { return n.shell.MountSetup(setupBackend{n}, n.zones.Services) }

// setupBackend implements the setup wizard's backend.
type setupBackend struct{ node *Node }

// CheckDomain implements [web.SetupDesk].
func (b setupBackend) CheckDomain(ctx context.Context, domain string) ([]web.SetupRecord, error) {
	wanted, err := b.node.zones.Records(ctx, control.Named{Name: domain})
	if err != nil {
		return nil, err
	}

	findings, err := b.node.zones.Check(ctx, control.Named{Name: domain})
	var records []web.SetupRecord
	for _, found := range findings {
		record := web.SetupRecord{
			Record: found.Check.String(),
			Status: string(found.Status),
			Found:  found.Found,
			Paste:  found.Paste,
		}

		for _, r := range wanted {
			if r.Type+" "+r.Name == record.Record {
				record.Name = strings.TrimSuffix(r.Name, ".")
				record.Type = r.Type
				record.Wait = r.Wait
				record.Purpose = dnspurpose.Of(r.Type, r.Name, domain)
				record.Values = append(record.Values, plainValue(r))
			}
		}

		records = append(records, record)
	}
	return records, err
}

// plainValue returns a record's value without zone file syntax.
func plainValue(r zone.Record) web.SetupValue {
	v := web.SetupValue{Text: r.Value, Todo: r.Todo}
	switch r.Type {
	case "TXT":
		v.Text = strings.Trim(strings.ReplaceAll(r.Value, `" "`, ""), `"`)
	case "MX":
		v.Priority, v.Text, _ = strings.Cut(r.Value, " ")
	}
	return v
}

// Certificate implements [web.SetupDesk].
func (b setupBackend) Certificate(ctx context.Context) (web.SetupCertificate, error) {
	host := b.node.PublicName()
	s, err := b.node.certs.StatusOf(ctx, host)
	return web.SetupCertificate{Host: host, Authority: s.Authority, Ordered: s.Agreed,
		Issued: s.Issued, Problem: s.Problem}, err
}

// OrderCertificate implements [web.SetupDesk].
func (b setupBackend) OrderCertificate(ctx context.Context, by storage.Account) error {
	return administration{b.node, b.node.operations()}.Operate(ctx, by, "certificate.acme",
		certs.ACMEChange{Agreed: new(true)}, &certs.ACMESettings{})
}

// Trace implements [web.SetupDesk].
func (b setupBackend) Trace(ctx context.Context, what string) ([]storage.Traced, error) {
	return b.node.Store.Trace(ctx, what)
}

// SendTest implements [web.SetupDesk]. The test message is signed and delivered like any other.
func (b setupBackend) SendTest(
	ctx context.Context, from storage.Account, to, subject, text string,
) (string, error) {
	n := b.node
	var random [8]byte
	rand.Read(random[:]) // never fails, see crypto/rand

	id := hex.EncodeToString(random[:])
	composed, err := (&compose.Message{
		From: mail.Address{Address: from.Address}, To: compose.Addresses(to), Subject: subject,
		Date: n.Now(), ID: "<" + id + "@" + n.Hostname() + ">", Body: compose.Text(text),
	}).Bytes()
	if err != nil {
		return "", &storage.Error{Op: "send a test message", Kind: storage.KindInvalid, Err: err}
	}

	return id, entrance.New(n.Replica).SendOwn(ctx, submit.Own{Kind: submit.FirstMessage, ID: sha256.Sum256(random[:]),
		To: to, Text: bytes.NewReader(composed), Domain: outbound.DomainPart(from.Address),
		Trail: storage.Trail{ID: id, Sender: from.Address, Via: "first run"}})
}

// CheckDomain gives the overview the wizard's check of the DNS. A demo has no records to publish.
func (a administration) CheckDomain(ctx context.Context, domain string) ([]web.SetupRecord, error) {
	if a.node.Settings.Demonstrates() {
		return nil, nil
	}
	return setupBackend{a.node}.CheckDomain(ctx, domain)
}

// Certificate gives the overview the wizard's check of the certificate.
func (a administration) Certificate(ctx context.Context) (web.SetupCertificate, error) {
	return setupBackend{a.node}.Certificate(ctx)
}
