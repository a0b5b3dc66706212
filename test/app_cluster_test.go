package test

import (
	"fmt"
	"strings"
	"testing"
)

// appVersion answers with its number, that of its page, and how many halves of migrations have run.
// Between the halves of the last migration so many rows are counted.
func appVersion(files siteFiles, version, rows int) siteFiles {
	files["public/version"] = fmt.Sprint(version)
	files["app.ts"] = fmt.Sprintf(`console.log('starting version %d')
		export default {
			fetch: async (request, env) => new Response([%[1]d,
				await (await env.FILES.fetch('/version')).text(),
				await env.DB.prepare('SELECT count(*) FROM half').raw()].join(' ')),
			scheduled: (event, env) =>
				env.DB.prepare('INSERT INTO run VALUES (?)').bind(event.scheduledTime).run(),
			email: (message, env) =>
				env.DB.prepare('INSERT INTO got VALUES (?)').bind(message.id).run(),
		}`, version)
	files["migrations/0.sql"] = "CREATE TABLE half(n); CREATE TABLE run(at); CREATE TABLE got(id)"
	files[fmt.Sprintf("migrations/%d-a.sql", version)] = "INSERT INTO half VALUES (0)"
	files[fmt.Sprintf("migrations/%d-b.sql", version)] = fmt.Sprintf(`INSERT INTO half
		WITH c(x) AS (SELECT 1 UNION ALL SELECT 1 FROM c LIMIT %d) SELECT count(*) FROM c`, rows)
	return files
}

// appState returns "old" or "new", and fails the test for any mixture.
func appState(n *node, version int) string {
	n.t.Helper()
	got := siteVisitorOf(n.t, n.at("http"), "").get("http://" + siteHost).is(200).text
	state := map[string]string{
		fmt.Sprint(version-1, version-1, 2*version-2): "old",
		fmt.Sprint(version, version, 2*version):       "new",
	}[got]
	if state == "" {
		n.t.Fatalf("code, files and migrations are %q on the way to version %d", got, version)
	}
	return state
}

func TestAppKilledAfterEachEntry(t *testing.T) {
	t.Parallel()
	n, files := newSiteNode(t), siteFiles{}
	siteDeploy(n, appVersion(files, 1, 1))
	dir := appVersion(files, 2, 1).folder(t)
	var states []string
	for entry, state := 2, ""; state != "new"; entry++ {
		if entry > 30 {
			t.Fatal("it is never deployed:", states)
		}
		n.kill()
		n.env = []string{fmt.Sprint("TRIVET_FAILPOINT=raft.append.after=kill@", entry)}
		n.launch()
		n.wait("ready or killed", func() bool { return n.gone() || n.ready() })
		n.try("", "site", "deploy", "club", dir)
		n.kill()
		n.env = nil
		n.start()
		state = appState(n, 2)
		states = append(states, state)
	}
	t.Log(states)
	n.verify()
}

func TestAppSwitchStandsOnceMigrated(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	files := siteFiles{"index.html": "one", "site.toml": "form = [{path = '/vote'}]",
		"migrations/1.sql": "CREATE VIEW vote AS SELECT 1"}
	appSays(n, "site deploy club "+files.folder(t), "a form will not work")
	files["index.html"] = "two"
	siteRefused(n, "create the table", "site", "deploy", "club", files.folder(t))
	newSiteVisitor(n).get("/").is(200, "one")
}

func TestAppLeaderKilled(t *testing.T) {
	t.Parallel()
	c, files := newCluster(t, 3), siteFiles{}
	first := c.nodes[0]
	first.command("", "site", "add", "club", "--host", siteHost)
	siteDeploy(first, appVersion(files, 1, 1))
	first.command("", "site", "set", "club", "--cron", "@every 1s", "--inbox", "admin@"+domain)
	for version := 2; version <= 3; version++ {
		command := []string{"site", "deploy", "club", appVersion(files, version, 300_000).folder(t)}
		if version == 3 {
			first.command("", append(command, "--to", "staging")...)
			command = []string{"site", "promote", "club", "staging", "production"}
		}
		leader, ended := c.leader(), make(chan error)
		sendAll(t, leader.at("smtp"), 1, []mail{newMail(uint64(version), 500, "admin@"+domain)})
		go func() {
			_, err := leader.try("", command...)
			ended <- err
		}()
		appLogs(leader, "club --on production", fmt.Sprint("starting version ", version))
		leader.kill()
		err := <-ended
		leader.start()
		c.settle()
		first.wait("in the state of the others", func() bool {
			state := appState(first, version)
			t.Log(command[1], state)
			return state == appState(c.nodes[1], version) &&
				state == appState(c.nodes[2], version) && (err != nil || state == "new")
		})
		leader.command("", command...)
		for _, n := range c.nodes {
			n.wait("showing the new version", func() bool { return appState(n, version) == "new" })
		}
	}
	first.wait("through with each message, and each run once", func() bool {
		return strings.Contains(string(first.command("", "sql", "-d", "site_club_production", "-c",
			`SELECT 'right' AS a FROM (SELECT count(*) n, count(DISTINCT at) d FROM run)
			WHERE n = d AND n > 1 AND (SELECT count(DISTINCT id) FROM got) = 2`)), `"right"`)
	})
	first.command("", "site", "set", "club", "--cron", "")
	answer := siteVisitorOf(t, c.nodes[1].at("http"), "").get("http://" + siteHost)
	id := answer.Header["X-Trivet-Trace"]
	first.wait("showing the trace of another node", func() bool {
		return strings.Contains(appSays(first, "site trace club"), id[0])
	})
	c.agree()
}
