package sqlmail

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// TestDeliveryModel changes a directory at random, and sends messages with several recipients, each in
// two orders. Folders, queue and inbox tables must get exactly what a model of the manual says.
// TRIVET_SEED is the first seed, and TRIVET_DELIVERY_RUNS the number of directories.
func TestDeliveryModel(t *testing.T) {
	need.FullRun(t)
	runs, _ := strconv.Atoi(os.Getenv("TRIVET_DELIVERY_RUNS"))
	for _, seed := range seeds.List(cmp.Or(runs, 8)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := newModel(t, seed)
			changes := []func(){m.addAccount, m.addList, m.addList, m.setForward, m.setScript, m.setScript,
				m.setCatchAll, m.connectInbox, m.renameAccount, m.renameDomain}
			for range 20 {
				pick(m, changes)()
				pick(m, changes)()
				m.send()
			}
			if m.Sound().Sum != m.Replayed(7).Sum {
				t.Error("another node reaches another state")
			}
		})
	}
}

// The model refers to domains and entries by pointer, so a rename changes only a name.
type (
	modelDomain struct {
		name     string
		aliasOf  *modelDomain
		catchAll *entry
	}
	// entry is an account, an alias, a group, or an address at elsewhere.
	entry struct {
		local        string
		domain       *modelDomain
		account      int64
		keeps, group bool
		targets      []*entry
		script       string
	}
)

var elsewhere = &modelDomain{name: "far.test"}

func (e *entry) String() string { return e.local + "@" + e.domain.name }

type model struct {
	*shop
	random   *rand.Rand
	domains  []*modelDomain // the first is no alias
	entries  []*entry
	accounts []*entry
	log      *entry           // the alias to which scripts redirect
	inboxes  map[int64]*entry // by database
	names    int
	places   map[string]int // the number of messages that each should have
}

func pick[T any](m *model, list []T) T { return list[m.random.IntN(len(list))] }

func newModel(t *testing.T, seed uint64) *model {
	m := &model{shop: newShop(t, "sqlite"), random: rand.New(rand.NewPCG(seed, 54)),
		inboxes: map[int64]*entry{}, places: map[string]int{}}
	main := &modelDomain{name: "main.test"}
	m.domains = []*modelDomain{main, {name: "alias.test", aliasOf: main}}
	for _, d := range m.domains {
		m.Must(storagetest.ErrorOf(m.CreateDomain(t.Context(), d.name)))
		m.setPolicy(d)
	}
	m.log = &entry{local: "log", domain: main, targets: []*entry{{account: m.cy.ID, keeps: true}}}
	m.alias(m.log.String(), m.cy.Address)
	m.entries = []*entry{m.log}
	for range 3 {
		m.addAccount()
		m.addList()
	}
	m.connectInbox()
	return m
}

func (m *model) newName(prefix string) string {
	m.names++
	return fmt.Sprint(prefix, m.names)
}

// newEntry adds an entry, which may have a namesake in another domain.
func (m *model) newEntry() *entry {
	e := &entry{local: pick(m, m.entries).local, domain: pick(m, m.domains[:2])}
	if m.exact(e.local, e.domain) != nil || m.random.IntN(3) > 0 {
		e.local = m.newName("n")
	}
	m.entries = append(m.entries, e)
	return e
}

var remotes = []*entry{{local: "r1", domain: elsewhere}, {local: "r2", domain: elsewhere}}

func (m *model) someTargets() (targets []*entry, addresses []string) {
	for range 1 + m.random.IntN(3) {
		e := pick(m, slices.Concat(m.entries, m.accounts, remotes))
		targets = append(targets, e)
		addresses = append(addresses, e.String())
	}
	return targets, addresses
}

func (m *model) addAccount() {
	e := m.newEntry()
	e.account = m.AddAccount(e.String()).ID
	e.keeps = true
	m.accounts = append(m.accounts, e)
	m.T.Log("account", e, e.account)
}

func (m *model) addList() {
	targets, addresses := m.someTargets()
	e := m.newEntry()
	e.targets = targets
	e.group = m.random.IntN(3) == 0
	m.T.Log("list", e, addresses, "group:", e.group)
	if e.group {
		m.Must(m.CreateGroup(m.T.Context(), storage.Group{Address: e.String(), Owner: m.ann.Address, Members: addresses}))
	} else {
		m.alias(e.String(), addresses...)
	}
}

func (m *model) setForward() {
	e := pick(m, m.accounts)
	targets, addresses := m.someTargets()
	e.targets = targets
	e.keeps = m.random.IntN(2) == 0
	e.keeps = e.keeps || !delivers(e) // loops are welcome, but not one without an end
	m.T.Log("forward", e, addresses, "keep:", e.keeps)
	m.Must(m.SetForward(m.T.Context(), storage.Forward{Address: e.String(), Targets: addresses, Keep: e.keeps}))
}

var modelScripts = map[string]string{
	"by detail": `if envelope :detail :matches "to" "*" { fileinto :create "${1}"; }`,
	"by field":  `if address :detail "Delivered-To" "old" { fileinto :create "old"; }`,
	"discard":   `if envelope :detail "to" "old" { discard; }`,
	"redirect":  `redirect :copy "LOG";`,
}

func (m *model) setScript() {
	e := pick(m, m.accounts)
	e.script = pick(m, slices.Sorted(maps.Keys(modelScripts)))
	m.T.Log("script", e, e.script)
	m.script(e.account, strings.Replace(modelScripts[e.script], "LOG", m.log.String(), 1))
}

func (m *model) setCatchAll() {
	d := pick(m, m.domains[:2])
	d.catchAll = pick(m, []*entry{nil, pick(m, m.entries)})
	m.setPolicy(d)
}

func (m *model) setPolicy(d *modelDomain) {
	policy := storage.Domain{Name: d.name, Delimiter: "+"}
	if d.aliasOf != nil {
		policy.AliasOf = d.aliasOf.name
	}
	if d.catchAll != nil {
		policy.CatchAll = d.catchAll.String()
	}
	m.T.Log("catch-all", d.name, policy.CatchAll)
	m.Must(m.SetDomainPolicy(m.T.Context(), policy))
}

func (m *model) connectInbox() {
	e := pick(m, m.entries)
	if !slices.ContainsFunc(reach(e, true), func(e *entry) bool { return e.keeps }) {
		return
	}
	d, err := m.CreateDatabaseIn(m.T.Context(), "sqlite", m.newName("desk"), m.ann.Address, 0)
	m.Must(err)
	m.Must(m.service.Connect(m.T.Context(), Operator, d.Name, Receive, []string{e.String()}))
	m.inboxes[d.ID] = e
	m.T.Log("inbox", e, d.ID)
}

func (m *model) renameAccount() {
	e := pick(m, m.accounts)
	former := &entry{local: e.local, domain: e.domain, targets: []*entry{e}}
	m.entries = append(m.entries, former)
	e.local = m.newName("n")
	m.T.Log("rename", former, e)
	m.Must(storagetest.ErrorOf(m.People.RenameAccount(m.T.Context(), former.String(), e.String())))
}

func (m *model) renameDomain() {
	d := pick(m, m.domains[:2])
	former := &modelDomain{name: d.name, aliasOf: d}
	m.domains = append(m.domains, former)
	d.name = m.newName("d") + ".test"
	m.T.Log("rename", former.name, d.name)
	m.Must(storagetest.ErrorOf(m.People.RenameDomain(m.T.Context(), former.name, d.name)))
}

func (m *model) exact(local string, d *modelDomain) *entry {
	for _, e := range m.entries {
		if e.local == local && e.domain == d {
			return e
		}
	}
	return nil
}

// find returns the entry for an address without its detail, or nil.
func (m *model) find(local string, d *modelDomain) *entry {
	if d == nil {
		return nil
	}
	return cmp.Or(m.exact(local, d), m.find(local, d.aliasOf), d.catchAll)
}

// reach returns an entry and all to which it leads, with or without the members of groups.
func reach(e *entry, members bool) []*entry {
	all := []*entry{e}
	for i := 0; i < len(all); i++ {
		for _, target := range all[i].targets {
			if (members || !all[i].group) && !slices.Contains(all, target) {
				all = append(all, target)
			}
		}
	}
	return all
}

// copyOfGroup returns who gets a group's copy, and the groups behind members' forwards, which send their own.
func copyOfGroup(group *entry) (all, forwarded []*entry) {
	all = []*entry{group}
	for _, forwards := range []bool{false, true} {
		for i := 0; i < len(all); i++ {
			for _, target := range all[i].targets {
				switch {
				case slices.Contains(all, target), all[i].account != 0 && !forwards:
				case forwards && target.group:
					forwarded = append(forwarded, target)
				default:
					all = append(all, target)
				}
			}
		}
	}
	return all, forwarded
}

// withForwardedGroups adds the groups behind the forwards of the members of the groups among some entries.
func withForwardedGroups(all []*entry) []*entry {
	for i := 0; i < len(all); i++ {
		_, forwarded := copyOfGroup(all[i])
		for _, group := range forwarded {
			if all[i].group && !slices.Contains(all, group) {
				all = append(all, group)
			}
		}
	}
	return all
}

func delivers(e *entry) bool {
	return slices.ContainsFunc(reach(e, true), func(e *entry) bool { return e.keeps || e.domain == elsewhere })
}

// send sends a message in two orders of its recipients. It may be junk for one account.
func (m *model) send() {
	var to, known []string
	details := map[*entry][]string{}
	for range 1 + m.random.IntN(5) {
		local := pick(m, append([]*entry{{local: "nobody"}}, m.entries...)).local
		detail := pick(m, []string{"", "", "tag", "old"})
		domain := pick(m, m.domains)
		address := strings.TrimSuffix(local+"+"+detail, "+") + "@" + domain.name
		to = append(to, address)
		if e := m.find(local, domain); e != nil {
			known = append(known, address)
			details[e] = append(details[e], detail)
		}
	}
	slices.Sort(known)
	junk := pick(m, []int64{m.ann.ID, pick(m, m.accounts).account})
	for range 2 {
		m.T.Log("send", to, "junk for", junk)
		accepted := m.accept("From: lena@far.test\n\n", to, junk)
		if !slices.Equal(slices.Sorted(slices.Values(accepted)), known) {
			m.T.Fatalf("accepted %v, want %v", accepted, known)
		}
		o := outcome{model: m, junk: junk, passed: map[*entry]bool{}, wanted: map[int64]bool{},
			redirected: map[*entry]bool{}, rows: map[int64]bool{}}
		o.deliver(details)
		o.check()
		o.rescue()
		o.check()
		slices.Reverse(to)
	}
}

// outcome works out the places of one message.
type outcome struct {
	*model
	junk               int64
	passed, redirected map[*entry]bool
	wanted             map[int64]bool // the accounts with a copy that is not junk
	rows               map[int64]bool // by database
}

// deliver follows the entries that were written to, given the details of their addresses.
func (o *outcome) deliver(written map[*entry][]string) {
	direct := map[*entry][]string{}
	for first, details := range written {
		for _, e := range withForwardedGroups(reach(first, false)) {
			direct[e] = append(direct[e], details...)
		}
	}
	for e, details := range direct {
		if !e.group {
			o.arrive(e, details, false)
			continue
		}
		members, _ := copyOfGroup(e)
		for _, member := range members {
			o.arrive(member, details, true)
		}
	}
}

// arrive gives an entry one copy: the message itself, or that of a group.
func (o *outcome) arrive(e *entry, details []string, ofGroup bool) {
	o.passed[e] = true
	if e.domain == elsewhere {
		o.places[e.String()]++
	}
	if !e.keeps {
		return
	}
	for folder := range o.folders(e, details, ofGroup) {
		o.places[fmt.Sprint(e.account, " ", folder)]++
		o.wanted[e.account] = e.account != o.junk
	}
	if e.script == "redirect" && e.account != o.junk && !o.redirected[e] {
		o.redirected[e] = true
		o.deliver(map[*entry][]string{o.log: {""}})
	}
}

func (o *outcome) folders(e *entry, details []string, ofGroup bool) map[string]bool {
	folders := map[string]bool{}
	for _, detail := range details {
		switch {
		case e.script == "discard" && !ofGroup && detail == "old":
		case e.script == "by detail" && !ofGroup && detail != "":
			folders[detail] = true
		case e.script == "by field" && (detail == "old" || ofGroup && slices.Contains(details, "old")):
			folders["old"] = true
		case e.account == o.junk:
			folders["Junk"] = true
		default:
			folders["INBOX"] = true
		}
	}
	return folders
}

func (o *outcome) rescue() {
	if from := fmt.Sprint(o.junk, " Junk"); o.places[from] > 0 {
		o.moveAll(o.junk, "Junk", "INBOX")
		o.places[fmt.Sprint(o.junk, " INBOX")] += o.places[from]
		delete(o.places, from)
		o.wanted[o.junk] = true
	}
}

// makesRow reports whether the inbox of an entry gets the message.
func (o *outcome) makesRow(e *entry) bool {
	keepers := slices.DeleteFunc(reach(e, true), func(e *entry) bool { return !e.keeps })
	return o.passed[e] && (len(keepers) == 0 || slices.ContainsFunc(keepers, func(e *entry) bool { return o.wanted[e.account] }))
}

// check compares all places with the model.
func (o *outcome) check() {
	ctx := o.T.Context()
	stored, err := engine.List(ctx, o.Engine(), `SELECT account_id || ' ' || name FROM mailbox_message
		JOIN mailbox ON id = mailbox_id UNION ALL SELECT address FROM queue_recipient`, engine.FirstText)
	o.Must(err)
	got := map[string]int{}
	for _, place := range stored {
		got[place]++
	}
	for database, e := range o.inboxes {
		p := pass{worker: &worker{Service: o.service, database: database}}
		o.Must(p.do(ctx, task{name: "receive", run: (*pass).receive}))
		for range o.MustSQL(o.ann, p.link.Name, "SELECT 1 FROM mail_inbox") {
			got[p.link.Name]++
		}
		if !o.rows[database] && o.makesRow(e) {
			o.rows[database] = true
			o.places[p.link.Name]++
		}
	}
	if !maps.Equal(got, o.places) {
		o.T.Fatalf("got  %v\nwant %v", got, o.places)
	}
}
