package site

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/storage/engine"
)

// Catalogue is a consistent snapshot of all sites. It is shared and must not be modified.
type Catalogue struct {
	Sites    []*Site           // by name
	Settings map[string]string // of the web server as a whole
	Domains  []string          // the hosted mail domains
}

// Catalogue returns the current catalogue. The pointer stays the same until its contents change.
func (s *Store) Catalogue(ctx context.Context) (*Catalogue, error) {
	return memo.Get(&s.catalogue, s.generation.Load(), struct{}{}, func() (*Catalogue, error) {
		r := reader{&Catalogue{Sites: []*Site{}, Settings: map[string]string{}}, map[int64]*Site{}}
		return r.Catalogue, engine.ReadError("list sites", s.engine.Snapshot(ctx, r.read))
	})
}

// ByName returns a site of the catalogue, or KindNotFound.
func (s *Store) ByName(ctx context.Context, name string) (*Site, error) {
	all, err := s.Catalogue(ctx)
	if err != nil {
		return nil, err
	}
	for _, site := range all.Sites {
		if site.Name == name {
			return site, nil
		}
	}
	return nil, engine.Fail("find site "+engine.Quote(name), engine.KindNotFound, seeList)
}

const seeList = "see 'trivet site list'"

// reader fills a catalogue from rows.
type reader struct {
	*Catalogue
	byID map[int64]*Site
}

func (r reader) read(c *engine.Conn) (err error) {
	for _, query := range []struct {
		scan func(*sqlite.Stmt)
		sql  string
	}{
		{r.site, "SELECT id, name, created, rules FROM site ORDER BY name"},
		{r.environment, `SELECT e.site_id, e.name, e.public, d.name FROM site_environment e
			LEFT JOIN database d ON d.id = e.database_id AND d.dropped = 0
			ORDER BY e.name <> 'production', e.name DESC`},
		{r.host, "SELECT site_id, environment, name FROM site_host ORDER BY position"},
		{r.release, `SELECT site_id, environment, number, at, author FROM site_release
			ORDER BY id DESC`},
		{r.deployment, `SELECT site_id, id, number, created, author, trusted, files, bytes, ` + position + `
			FROM site_deployment WHERE site_id <> 0 ORDER BY number DESC`},
		{r.member, `SELECT r.site_id, a.id, a.address, r.role FROM site_role r
			JOIN account a ON a.id = r.account_id ORDER BY a.address`},
		{r.token, `SELECT site_id, name, hash, account_id, created, expires FROM site_token
			ORDER BY name`},
		{r.setting, "SELECT name, value FROM site_setting"},
	} {
		err := c.Rows(query.sql, func(st *sqlite.Stmt) bool {
			query.scan(st)
			return true
		})
		if err != nil {
			return err
		}
	}
	r.Domains, err = c.Texts("SELECT name FROM domain ORDER BY name")
	return err
}

func (r reader) of(st *sqlite.Stmt) *Site { return r.byID[st.ColumnInt64(0)] }

func (r reader) site(st *sqlite.Stmt) {
	s := &Site{ID: st.ColumnInt64(0), Name: st.ColumnText(1),
		Created: engine.Millis(st.ColumnInt64(2)), Rules: st.ColumnText(3),
		Deployments: []Deployment{}, Members: []Member{}, Tokens: []Token{}}
	r.Sites, r.byID[s.ID] = append(r.Sites, s), s
}

func (r reader) environment(st *sqlite.Stmt) {
	s := r.of(st)
	s.Environments = append(s.Environments, &Environment{Name: st.ColumnText(1),
		Public: st.ColumnBool(2), Database: st.ColumnText(3), Releases: []Release{}})
}

func (r reader) host(st *sqlite.Stmt) {
	e := r.of(st).Environment(st.ColumnText(1))
	e.Hosts = append(e.Hosts, st.ColumnText(2))
}

func (r reader) release(st *sqlite.Stmt) {
	e := r.of(st).Environment(st.ColumnText(1))
	e.Releases = append(e.Releases, Release{Deployment: st.ColumnInt(2),
		At: engine.Millis(st.ColumnInt64(3)), By: st.ColumnText(4)})
}

func (r reader) deployment(st *sqlite.Stmt) {
	s := r.of(st)
	s.Deployments = append(s.Deployments, Deployment{ID: st.ColumnInt64(1),
		Number: st.ColumnInt(2), Created: engine.Millis(st.ColumnInt64(3)), By: st.ColumnText(4),
		Trusted: st.ColumnBool(5), Files: st.ColumnInt(6), Bytes: st.ColumnInt64(7), Position: st.ColumnInt64(8)})
}

func (r reader) member(st *sqlite.Stmt) {
	s := r.of(st)
	s.Members = append(s.Members, Member{Account: st.ColumnInt64(1), Address: st.ColumnText(2),
		Role: Role(st.ColumnText(3))})
}

func (r reader) token(st *sqlite.Stmt) {
	s := r.of(st)
	s.Tokens = append(s.Tokens, Token{Name: st.ColumnText(1), hash: engine.ColumnBytes(st, 2),
		Account: st.ColumnInt64(3), Created: engine.Millis(st.ColumnInt64(4)),
		Expires: engine.TimeOrZero(st.ColumnInt64(5))})
}

func (r reader) setting(st *sqlite.Stmt) { r.Settings[st.ColumnText(0)] = st.ColumnText(1) }
