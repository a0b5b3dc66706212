package sql

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// driverSetup returns an environment variable and the command of a driver's test program, or skips
// the test.
type driverSetup func(*testing.T) (env string, command []string)

// TestSQLDrivers runs a program with each driver: prepared statements, types in
// text and in binary, transactions, errors by their SQLSTATE, COPY, cancelling and
// what drivers ask of the catalogue. psql and pgx are in package pgwire.
func TestSQLDrivers(t *testing.T) {
	t.Parallel()
	python := func(module, script string) driverSetup {
		return func(t *testing.T) (string, []string) {
			need.PythonModules(t, module)
			return "", []string{need.DebianPython, "testdata/sqldrivers/" + script}
		}
	}
	drivers := map[string]driverSetup{
		"node-postgres": func(t *testing.T) (string, []string) {
			modules := filepath.Join(harness.NPMPackage(t, "pg@8.23.1"), "node_modules")
			return "NODE_PATH=" + modules, []string{"node", "testdata/sqldrivers/pg.js"}
		},
		"psycopg2": python("psycopg2", "psycopg2_test.py"),
		"psycopg3": python("psycopg", "psycopg3_test.py"),
		"JDBC": func(t *testing.T) (string, []string) {
			const jar = "/usr/share/java/postgresql.jar"
			need.Program(t, "javac")
			if _, err := os.Stat(jar); err != nil {
				need.Package(t, "the JDBC driver", "libpostgresql-jdbc-java")
			}
			return "", []string{"java", "-cp", jar, "testdata/sqldrivers/Jdbc.java"}
		},
	}
	c := harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"sql"}})
	c.CreateDatabase("shop")
	c.Nodes[0].Command("", "database", "add", "exact", "--dialect", "postgresql")
	host, port, err := net.SplitHostPort(c.Nodes[0].Listen["sql"])
	if err != nil {
		t.Fatal(err)
	}
	for name, setUp := range drivers {
		t.Run(name, func(t *testing.T) {
			env, command := setUp(t)
			out, err := driver(t, env, append(command, host, port, "admin@"+domain, password, "shop")...)
			if err != nil || strings.TrimSpace(out) != "ok" {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

func driver(t *testing.T, env string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	cmd := need.CommandContext(ctx, t, args[0], args[1:]...)
	cmd.Env = append(os.Environ(), env)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
