package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"trivet/auth"
	"trivet/cmd/trivet/cli"
	"trivet/node"
	"trivet/node/clock"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/raft"
	"trivet/storage"
)

const (
	// maxDemoNodes is the upper limit of --nodes.
	maxDemoNodes = 9
	// demoNodeVariable names the environment variable that makes serve run as a node of a demo
	// cluster. Such a node falls back to free ports, and exits when its standard input closes,
	// however the demo ended. The value is the directory that the node removes if the demo was
	// killed.
	demoNodeVariable = "TRIVET_DEMO_NODE"
	demoTimeout      = 2 * time.Minute
	demoPoll         = 20 * time.Millisecond
)

// demoNode is one process of a demo of several nodes.
type demoNode struct {
	ID     string            `json:"id"`
	PID    int               `json:"pid"`
	Role   string            `json:"role"` // when the demo was ready
	Listen map[string]string `json:"listen"`
	Data   string            `json:"data"`

	process *exec.Cmd
	stop    io.Closer // the node's standard input; closing it stops the node
}

// demoCluster runs count nodes below the data directory until ctx ends.
func (c nodeCommands) demoCluster(
	ctx context.Context, s config.Settings, keep bool, count int,
) error {
	if err := c.Dir.Create(); err != nil {
		return err
	}

	remove := string(c.Dir)
	if keep {
		remove = "nothing"
	}

	errs := &lockedWriter{to: c.Err} // the nodes write to it as well
	accounts := demoAccounts()
	var nodes []*demoNode
	var watch sync.WaitGroup
	allowForStopping(stopLimit(s))
	defer func() {
		for _, n := range nodes {
			n.stop.Close()
		}
		watch.Wait()
	}()

	for i := range count {
		nodeCLI := nodeCommands{&cli.Invocation{
			Streams: cli.Streams{Out: io.Discard, Err: errs},
			Dir:     datadir.Dir(c.Dir.Path(fmt.Sprintf("node-%d", i+1))),
		}}

		settings := demoNodeSettings(s, i)
		var err error
		if i == 0 {
			err = nodeCLI.prepareDemo(ctx, &settings, accounts[0])
		} else {
			err = nodeCLI.joinDemo(ctx, &settings, datadir.Dir(nodes[0].Data))
		}
		if err != nil {
			return err
		}

		n, err := nodeCLI.startDemoNode(settings, remove)
		if err != nil {
			return err
		}

		nodes = append(nodes, n)
		watch.Go(func() { nodeCLI.watchDemoNode(ctx, n) })
		if err := n.waitReady(ctx, i+1); err != nil {
			return err
		}
	}

	return c.presentDemo(ctx, s, nodes, accounts, keep)
}

// demoNodeSettings returns the settings of node i, whose ports are offset by i.
func demoNodeSettings(s config.Settings, i int) config.Settings {
	listen := config.ListenMap{config.ListenCluster: "127.0.0.1:0"}
	for name, address := range s.Listen {
		listen[name] = address
		if host, port, err := net.SplitHostPort(address); err == nil &&
			name != config.ListenCluster {
			if number, err := strconv.Atoi(port); err == nil && number > 0 {
				listen[name] = net.JoinHostPort(host, strconv.Itoa(number+i))
			}
		}
	}

	s.Listen = listen
	return s
}

// joinDemo sets up the data directory as a member of the first node's cluster.
func (c nodeCommands) joinDemo(ctx context.Context, s *config.Settings, first datadir.Dir) error {
	s.Node = config.NewNodeID()
	var made cluster.Invitation
	if err := (&cli.Invocation{Dir: first}).Ask(ctx, "cluster.invite",
		cluster.InvitationRequest{Valid: demoTimeout}, &made); err != nil {
		return err
	}

	t, err := cluster.ParseToken(made.Token)
	if err != nil {
		return err
	}

	_, err = cluster.Join(ctx, c.Dir, t, *s, cluster.JoinOptions{})
	return err
}

// startDemoNode runs this binary on the data directory.
func (c nodeCommands) startDemoNode(s config.Settings, remove string) (*demoNode, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}

	cmd := exec.Command(self, "serve", "--data", string(c.Dir))
	cmd.Env = append(os.Environ(), demoNodeVariable+"="+remove)

	log, err := os.OpenFile(string(c.Dir)+".log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close() // the child process has its own descriptor

	cmd.Stderr = log
	cmd.SysProcAttr = ownGroup() // only the demo gets Ctrl-C, and stops its nodes

	stop, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start node %s: %w", s.Node, err)
	}

	return &demoNode{
		ID:      string(s.Node),
		PID:     cmd.Process.Pid,
		Data:    string(c.Dir),
		process: cmd,
		stop:    stop,
	}, nil
}

// watchDemoNode waits for a node's process. It reports an exit before the demo ends, and any
// failure.
func (c nodeCommands) watchDemoNode(ctx context.Context, n *demoNode) {
	err := n.process.Wait()
	if ctx.Err() == nil {
		fmt.Fprintf(c.Err, "node %s ended (%v); start it again with: %s serve --data %s\n", n.ID,
			n.process.ProcessState, os.Args[0], n.Data)
	} else if err != nil {
		fmt.Fprintf(c.Err, "node %s: %v\n", n.ID, err)
	}
}

// waitReady waits until the node is ready and the cluster has the given number of voters. It then sets
// n.Listen to the node's actual addresses.
func (n *demoNode) waitReady(ctx context.Context, voters int) error {
	ctx, cancel := context.WithTimeout(ctx, demoTimeout)
	defer cancel()

	for {
		var status cluster.Status
		err := control.NewClient(datadir.Dir(n.Data)).Do(ctx, "status", control.Nothing{}, &status)
		if err == nil && status.Ready && countVoters(status) == voters {
			n.Listen = status.Listen
			return nil
		}

		if !clock.Sleep(ctx, demoPoll) {
			log, _ := os.ReadFile(n.Data + ".log") // read now: the directory is about to be removed
			return errors.Join(
				fmt.Errorf("node %s is not ready: %s", n.ID, status.Problem),
				err,
				context.Cause(ctx),
				errors.New(string(log)),
			)
		}
	}
}

func countVoters(s cluster.Status) (count int) {
	for _, n := range s.Nodes {
		if n.Role != raft.RoleLearner {
			count++
		}
	}
	return count
}

// presentDemo adds the sample data, prints the demo's description and waits until ctx ends.
func (c nodeCommands) presentDemo(
	ctx context.Context, settings config.Settings, nodes []*demoNode, accounts []demoAccount, keep bool,
) error {
	verifier, err := auth.NewVerifier(accounts[1].Password)
	if err != nil {
		return err
	}

	first := nodeCommands{&cli.Invocation{Dir: datadir.Dir(nodes[0].Data)}}
	bob := storage.NewAccount{
		Address:  accounts[1].Address,
		Name:     accounts[1].Name,
		Verifier: verifier,
	}

	if err := first.Ask(ctx, "account.add", bob, &storage.Account{}); err != nil {
		return err
	}
	if err := first.makeDemoDatabase(ctx, accounts[0]); err != nil {
		return err
	}
	if err := first.challengeSenders(ctx, settings, accounts[1]); err != nil {
		return err
	}

	messages, err := deliverSamples(ctx, nodes[0].Listen[config.ListenSMTP], accounts[0],
		accounts[1])
	if err != nil {
		return err
	}

	var status cluster.Status
	if err := first.Ask(ctx, "status", control.Nothing{}, &status); err != nil {
		return err
	}

	for _, n := range nodes {
		for _, s := range status.Nodes {
			if s.ID == n.ID {
				n.Role = s.Role
			}
		}
	}

	d := demoInfo{
		Listen:   nodes[0].Listen,
		Domain:   config.DemoDomain,
		Accounts: accounts,
		Messages: messages,
		Data:     string(c.Dir),
		Kept:     keep,
		Trust:    first.Dir.SelfSignedFile(),
		PID:      os.Getpid(),
		Nodes:    nodes,
	}

	d.Try = d.commands(first.Dir)
	if err := c.printDemo(d); err != nil {
		return err
	}

	<-ctx.Done()
	return nil
}

// nodesText prints the nodes' addresses and the commands to try a failover.
func (d demoInfo) nodesText(w io.Writer) {
	for _, n := range d.Nodes {
		role := n.Role
		if role != raft.RoleLeader {
			role = "follower"
		}
		fmt.Fprintf(w, "  %s\t%s\tsmtp %s\timap %s\thttp %s\tprocess %d\n", n.ID, role,
			n.Listen[config.ListenSMTP], n.Listen[config.ListenIMAP], n.Listen[config.ListenHTTP],
			n.PID)
	}

	fmt.Fprint(w,
		"\nEach node serves all mail. Kill the leader, wait a few seconds, and see who leads:\n")
	for _, n := range d.Nodes {
		if n.Role == raft.RoleLeader {
			fmt.Fprintf(w, "  kill -9 %d\n", n.PID)
		}
	}

	for _, n := range d.Nodes {
		if n.Role != raft.RoleLeader {
			fmt.Fprintf(w, "  sleep 5; %s cluster status --data %s\n", os.Args[0], n.Data)
			break
		}
	}
	fmt.Fprintf(w, "Logs: %s\n", filepath.Join(d.Data, "*.log"))
}

// lockedWriter serializes concurrent writes.
type lockedWriter struct {
	mu sync.Mutex
	to io.Writer
}

func (w *lockedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.to.Write(p)
}

// serveDemoNode runs a node of a demo cluster until standard input closes.
func (c nodeCommands) serveDemoNode(ctx context.Context, s config.Settings, remove string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	parent := os.Getppid()
	go func() {
		_, _ = io.Copy(io.Discard, c.In) // only the end of the input matters
		cancel()
	}()

	err := c.serve(ctx, node.Options{Settings: s, Log: config.NewLogger(c.Err, s), AnyPort: true}, func(n *node.Node) error {
		_, err := n.SaveSelfSigned(ctx)
		return err
	})

	if os.Getppid() != parent && filepath.IsAbs(remove) {
		err = errors.Join(err, os.RemoveAll(remove)) // the demo was killed
	}
	return err
}
