package cluster

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"

	"trivet/internal/testkit/need"
)

// TestMachineWithDocker loads the released image, and runs the Compose files as the manual says. It does
// not run in parallel, because the emulator takes a core.
func TestMachineWithDocker(t *testing.T) {
	need.Long(t, "make machine-docker")

	withGuest(t, 2048, []string{testedCommit()}, func(g *guest) {
		g.t.Cleanup(g.logContainers)
		g.loadImage()
		g.runOneContainer()
		g.expect("podman load -qi trivet-*.oci.tar", "Loaded image: localhost/trivet:latest")
		g.runThreeContainers()
	})
}

func (g *guest) logContainers() {
	if g.t.Failed() {
		logs, _ := g.try(`for name in $(docker ps -a --format '{{.Names}}'); do echo "== $name"; docker logs -n 40 $name; done`)
		g.t.Log(logs)
	}
}

func (g *guest) runOneContainer() {
	g.prepareCompose("one", "mail.example.org")
	g.run("cd one; docker compose up -d --wait")
	g.expect("cd one; docker compose exec trivet trivet domain dns example.org", "IN MX 10 mail.example.org.")
	g.deliverAndRead(guestAddress, guestAddress)

	g.run("cd one; mkdir club; echo Welcome >club/index.html; docker compose exec trivet trivet site add club --host club.example.org")
	g.run(`cd one; docker compose run --rm -v "$PWD/club:/club:ro" trivet site deploy club /club`)
	g.expect("curl -sSk --resolve club.example.org:443:"+guestAddress+" https://club.example.org", "Welcome")

	g.run("cd one; docker compose down")
}

// runThreeContainers gives each member an address of its own, and kills the leader.
func (g *guest) runThreeContainers() {
	addresses := map[string]string{"mx1": guestAddress, "mx2": "203.0.113.2", "mx3": "203.0.113.3"}
	g.run("sed -i /mx1/d /etc/hosts; openssl rand -hex 32 >cluster-secret") // it stands for three machines now
	for name, address := range addresses {
		g.internet.publish(fmt.Sprintf("%s.example.org. 1 IN A %s", name, address))
		g.prepareMember(name, address)
	}
	g.run("for name in mx?; do (cd $name; docker compose up -d); done")

	status := g.await(`docker exec mx1-trivet-1 trivet cluster status >status || true; cat status
		test $(grep -cE ' (leader|voter) .* ready' status) = 3`)
	g.t.Log(status)

	found := regexp.MustCompile(`(?m)^.* leader .*(mx\d)\.example`).FindStringSubmatch(status)
	if found == nil {
		g.t.Fatal("the status names no leader")
	}
	leader := found[1]
	others := slices.DeleteFunc(slices.Collect(maps.Values(addresses)), func(a string) bool { return a == addresses[leader] })

	g.run("docker kill " + leader + "-trivet-1")
	g.deliverAndRead(others[0], others[1])

	g.run("cd " + leader + "; docker compose up -d")
	g.awaitMessageAt(addresses[leader])
	g.run("docker kill mx1-trivet-1 mx2-trivet-1 mx3-trivet-1")
}

func (g *guest) loadImage() {
	g.put(g.source(testedCommit())+"/bin/package/*.oci.tar", "/root")
	g.run("systemctl enable --now docker")
	g.run("docker load -i trivet-*.oci.tar; docker image inspect localhost/trivet")
}

// prepareCompose makes a folder with the Compose files, and with all that they need.
func (g *guest) prepareCompose(folder, hostname string) {
	g.put(g.source(testedCommit())+"/packaging/compose/*", folder)
	g.run(fmt.Sprintf(`cd %s
		printf 'TRIVET_HOSTNAME=%s\nTRIVET_ADMIN=you@example.org\nTRIVET_VOLUME=%[1]s\n' >.env
		docker volume create %[1]s
		install -d -o 65532 -m 700 /var/backups/trivet
		mkdir -m 700 secrets
		echo '%[3]s' >secrets/admin-password
		chown 65532 secrets/*`, folder, hostname, password))
}

// prepareMember gives a member the ports of one address. Three nodes share the emulated core, so they
// get a slow heartbeat, and no health check.
func (g *guest) prepareMember(name, address string) {
	g.prepareCompose(name, name+".example.org")
	g.run(fmt.Sprintf(`cd %s
		ip address replace %s/24 dev eth0
		sed -i 's/0.0.0.0:/%[2]s:/; s/7000:7000/%[2]s:&/' compose.yaml member.yaml
		install -o 65532 ../cluster-secret secrets
		echo 'services: {trivet: {environment: {TRIVET_HEARTBEAT: 5s}, healthcheck: {disable: true}}}' >slow.yaml
		printf 'COMPOSE_FILE=member.yaml:slow.yaml\nTRIVET_MEMBERS=mx1.example.org,mx2.example.org,mx3.example.org\n' >>.env`,
		name, address))
}

// deliverAndRead sends a message to one address of the guest, and reads it at another.
func (g *guest) deliverAndRead(to, at string) {
	g.await(fmt.Sprintf("swaks --server %s:465 --tls-on-connect --timeout 2m --auth PLAIN --auth-user you@example.org "+
		"--auth-password '%s' --from you@example.org --to you@example.org --header 'Subject: in-a-container'", to, password))
	g.awaitMessageAt(at)
}

func (g *guest) awaitMessageAt(address string) {
	g.await(fmt.Sprintf("curl -sSk --user 'you@example.org:%s' 'imaps://%s/INBOX?SUBJECT%%20in-a-container' | grep 'SEARCH [0-9]'",
		password, address))
}
