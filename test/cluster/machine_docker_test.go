package cluster

import (
	"fmt"
	"testing"

	"trivet/internal/testkit/need"
)

// TestMachineWithDocker loads the released image, and runs the Compose file as the manual says. It does
// not run in parallel, because the emulator takes a core. Three nodes are too slow on that core: their first
// write times out. TestContainersOfThreeNodes covers them.
func TestMachineWithDocker(t *testing.T) {
	need.Long(t, "make machine-docker")

	withGuest(t, 1024, []string{testedCommit()}, func(g *guest) {
		g.t.Cleanup(g.logContainers)
		g.loadImage()
		g.runOneContainer()
		g.expect("podman load -qi trivet-*.oci.tar", "Loaded image: localhost/trivet:latest")
	})
}

func (g *guest) logContainers() {
	if g.t.Failed() {
		logs, _ := g.try(`for name in $(docker ps -a --format '{{.Names}}'); do echo "== $name"; docker logs -n 40 $name; done`)
		g.t.Log(logs)
	}
}

func (g *guest) runOneContainer() {
	g.prepareCompose()
	g.run("cd one; docker compose up -d --wait")
	g.expect("cd one; docker compose exec trivet trivet domain dns example.org", "IN MX 10 mail.example.org.")
	g.deliverAndRead()

	g.run("cd one; mkdir club; echo Welcome >club/index.html; docker compose exec trivet trivet site add club --host club.example.org")
	g.run(`cd one; docker compose run --rm -v "$PWD/club:/club:ro" trivet site deploy club /club`)
	g.expect("curl -sSk --resolve club.example.org:443:"+guestAddress+" https://club.example.org", "Welcome")

	g.run("cd one; docker compose down")
}

func (g *guest) loadImage() {
	g.put(g.source(testedCommit())+"/bin/package/*.oci.tar", "/root")
	g.run("systemctl enable --now docker")
	g.run("docker load -i trivet-*.oci.tar; docker image inspect localhost/trivet")
}

// prepareCompose makes the folder "one" with the Compose files, and with all that they need.
func (g *guest) prepareCompose() {
	g.put(g.source(testedCommit())+"/packaging/compose/*", "one")
	g.run(fmt.Sprintf(`cd one
		printf 'TRIVET_HOSTNAME=mail.example.org\nTRIVET_ADMIN=you@example.org\nTRIVET_VOLUME=one\n' >.env
		docker volume create one
		install -d -o 65532 -m 700 /var/backups/trivet
		mkdir -m 700 secrets
		echo '%s' >secrets/admin-password
		chown 65532 secrets/*`, password))
}

// deliverAndRead sends a message through the container's published ports, and reads it.
func (g *guest) deliverAndRead() {
	g.await(fmt.Sprintf("swaks --server %s:465 --tls-on-connect --timeout 2m --auth PLAIN --auth-user you@example.org "+
		"--auth-password '%s' --from you@example.org --to you@example.org --header 'Subject: in-a-container'", guestAddress, password))
	g.await(fmt.Sprintf("curl -sSk --user 'you@example.org:%s' 'imaps://%s/INBOX?SUBJECT%%20in-a-container' | grep 'SEARCH [0-9]'",
		password, guestAddress))
}
