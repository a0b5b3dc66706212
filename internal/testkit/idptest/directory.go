package idptest

import (
	"cmp"
	"crypto/tls"
	_ "embed"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	ber "github.com/go-asn1-ber/asn1-ber"
	"github.com/go-ldap/ldap/v3"
)

// The domain of [Directory].
const (
	Base     = "DC=corp,DC=test"
	BindDN   = "trivet@corp.test"
	Password = "Of-user-1x" // of every user
)

// Staff returns the DN of a user or a group.
func Staff(cn string) string { return "CN=" + ldap.EscapeDN(cn) + ",OU=Staff," + Base }

//go:embed corp.ldif
var recorded string

// Entry maps attributes to their values. The DN is the attribute "dn".
type Entry map[string][]string

func (e Entry) first(name string) string { return cmp.Or(e[name]...) }

// Entries returns the recorded entries.
func Entries() (all []Entry) {
	for _, record := range strings.Split(strings.TrimSpace(recorded), "\n\n")[1:] {
		e := Entry{}
		for line := range strings.SplitSeq(record, "\n") {
			name, value, _ := strings.Cut(line, ": ")
			if plain, encoded := strings.CutSuffix(name, ":"); encoded {
				data, _ := base64.StdEncoding.DecodeString(value)
				name, value = plain, string(data)
			}
			e[name] = append(e[name], value)
		}
		all = append(all, e)
	}
	return all
}

// Directory is a domain controller that answers binds and searches by ldaps.
type Directory struct {
	URL string
	CA  string // in PEM

	mu      sync.Mutex
	entries []Entry
}

// NewDirectory serves [Entries] until the test ends.
func NewDirectory(t testing.TB) *Directory {
	donor := httptest.NewTLSServer(nil) // for its certificate
	defer donor.Close()
	listener, err := tls.Listen("tcp", "127.0.0.1:0",
		&tls.Config{Certificates: donor.TLS.Certificates})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	d := &Directory{URL: "ldaps://" + listener.Addr().String(), entries: Entries(),
		CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: donor.Certificate().Raw}))}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go d.serve(conn)
		}
	}()
	return d
}

// Add adds an entry.
func (d *Directory) Add(e Entry) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.entries = append(d.entries, e)
}

// Set replaces the values of an attribute.
func (d *Directory) Set(dn, name string, values ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.IndexFunc(d.entries, func(e Entry) bool { return e.first("dn") == dn })
	d.entries[i][name] = values
}

func (d *Directory) serve(conn net.Conn) {
	defer conn.Close()
	for {
		request, err := ber.ReadPacket(conn)
		if err != nil {
			return
		}
		var out []byte
		reply := func(parts ...*ber.Packet) {
			out = append(out, sequence(slices.Insert(parts, 0, request.Children[0])...).Bytes()...)
		}
		d.mu.Lock()
		switch op := request.Children[1]; op.Tag {
		case ldap.ApplicationBindRequest:
			reply(d.bind(op.Children[1].Data.String(), op.Children[2].Data.String()))
		case ldap.ApplicationSearchRequest:
			d.search(op, request.Children[2:], reply)
		}
		d.mu.Unlock()
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}

func (d *Directory) bind(name, password string) *ber.Packet {
	code := "52e"
	for _, e := range d.entries {
		if password == Password && (e.first("dn") == name || e.first("userPrincipalName") == name) {
			code = e.refusal()
		}
	}
	if code == "" {
		return result(ldap.ApplicationBindResponse, ldap.LDAPResultSuccess, "")
	}
	return result(ldap.ApplicationBindResponse, ldap.LDAPResultInvalidCredentials, fmt.Sprintf(
		"80090308: LdapErr: DSID-0C0903A9, comment: AcceptSecurityContext error, data %s, v1db1", code))
}

// refusal returns the code that answers the right password, or "" if the user may bind.
func (e Entry) refusal() string {
	flags, _ := strconv.Atoi(e.first("userAccountControl"))
	expires, _ := strconv.ParseInt(e.first("accountExpires"), 10, 64)
	switch {
	case flags&2 != 0:
		return "533"
	case expires != 0 && expires/1e7-11644473600 < time.Now().Unix():
		return "701"
	case e.first("pwdLastSet") == "0":
		return "773"
	case cmp.Or(e.first("lockoutTime"), "0") != "0":
		return "775"
	}
	return ""
}

// maxPageSize is the most entries that Windows Server returns at once.
const maxPageSize = 1000

func (d *Directory) search(op *ber.Packet, controls []*ber.Packet, reply func(...*ber.Packet)) {
	if op.Children[0].Data.String() != Base {
		reply(result(ldap.ApplicationSearchResultDone, ldap.LDAPResultReferral, "0000202B: RefErr"))
		return
	}
	found := slices.DeleteFunc(slices.Clone(d.entries),
		func(e Entry) bool { return !e.matches(op.Children[6]) })
	page, done := paginate(found, controls)
	for _, e := range page {
		reply(e.encode(op.Children[7].Children))
	}
	reply(application(ldap.ApplicationSearchResultReference,
		text("ldaps://corp.test/CN=Configuration,"+Base)))
	reply(done...)
}

// paginate returns the entries of one answer, and the packets that end it.
func paginate(found []Entry, controls []*ber.Packet) (page []Entry, done []*ber.Packet) {
	const tag = ldap.ApplicationSearchResultDone
	if len(controls) == 0 {
		if len(found) > maxPageSize {
			return found[:maxPageSize], []*ber.Packet{result(tag, ldap.LDAPResultSizeLimitExceeded, "")}
		}
		return found, []*ber.Packet{result(tag, ldap.LDAPResultSuccess, "")}
	}
	control, err := ldap.DecodeControl(controls[0].Children[0])
	paging, is := control.(*ldap.ControlPaging)
	if !is {
		panic(errors.Join(err, errors.New("idptest: a control other than paging")))
	}
	from, _ := strconv.Atoi(string(paging.Cookie))
	to := min(from+min(int(paging.PagingSize), maxPageSize), len(found))
	paging.Cookie = nil
	if to < len(found) {
		paging.Cookie = []byte(strconv.Itoa(to))
	}
	answer := ber.Encode(ber.ClassContext, ber.TypeConstructed, 0, nil, "")
	answer.AppendChild(paging.Encode())
	return found[from:to], []*ber.Packet{result(tag, ldap.LDAPResultSuccess, ""), answer}
}

func (e Entry) matches(filter *ber.Packet) bool {
	parts := filter.Children
	switch filter.Tag {
	case ldap.FilterAnd:
		return !slices.ContainsFunc(parts, func(part *ber.Packet) bool { return !e.matches(part) })
	case ldap.FilterOr:
		return slices.ContainsFunc(parts, e.matches)
	case ldap.FilterPresent:
		return len(e[filter.Data.String()]) > 0
	case ldap.FilterEqualityMatch:
		return slices.Contains(e[parts[0].Data.String()], parts[1].Data.String())
	}
	panic("idptest: a filter of the kind " + ldap.FilterMap[uint64(filter.Tag)])
}

func (e Entry) encode(wanted []*ber.Packet) *ber.Packet {
	attributes := sequence()
	for _, name := range wanted {
		values := ber.Encode(ber.ClassUniversal, ber.TypeConstructed, ber.TagSet, nil, "")
		for _, value := range e[name.Data.String()] {
			values.AppendChild(text(value))
		}
		if len(values.Children) > 0 {
			attributes.AppendChild(sequence(name, values))
		}
	}
	return application(ldap.ApplicationSearchResultEntry, text(e.first("dn")), attributes)
}

func result(tag ber.Tag, code int, message string) *ber.Packet {
	return application(tag,
		ber.NewInteger(ber.ClassUniversal, ber.TypePrimitive, ber.TagEnumerated, code, ""),
		text(""), text(message))
}

func text(value string) *ber.Packet {
	return ber.NewString(ber.ClassUniversal, ber.TypePrimitive, ber.TagOctetString, value, "")
}

func sequence(parts ...*ber.Packet) *ber.Packet { return fill(ber.NewSequence(""), parts) }

func application(tag ber.Tag, parts ...*ber.Packet) *ber.Packet {
	return fill(ber.Encode(ber.ClassApplication, ber.TypeConstructed, tag, nil, ""), parts)
}

func fill(p *ber.Packet, parts []*ber.Packet) *ber.Packet {
	for _, part := range parts {
		p.AppendChild(part)
	}
	return p
}
