package project

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/tailscale/hujson"

	"trivet/format/textfile"
	"trivet/internal/base/tomlflag"
)

const (
	maxConfig = 256 << 10
	// maxBrackets bounds the nesting of a configuration, because its parsers are recursive.
	maxBrackets = 4000
)

// config is a wrangler configuration.
type config struct {
	name      string
	top       map[string]any
	generated bool // a build has written it, for one environment
}

func (c config) main() string {
	main, _ := c.top["main"].(string)
	return join(path.Dir(c.name), main)
}

// join resolves a configured path, which Windows may have written. An absolute one stays absolute.
func join(dir, value string) string {
	if value = strings.ReplaceAll(value, `\`, "/"); path.IsAbs(value) {
		return value
	}
	return path.Join(dir, value)
}

// readConfig reads the named configuration, or the one that a build has generated from it.
func (p *Project) readConfig(name string, o Options) (c config, err error) {
	redirect := p.first(path.Join(p.home, redirectFile))
	if redirect != "" && (o.Config == "" || slices.Contains(configNames, path.Base(name))) {
		var to struct{ ConfigPath string }
		p.base, err = path.Dir(redirect), p.decode(redirect, &to)
		if err != nil {
			return c, err
		}
		if name, err = p.locate("configPath", to.ConfigPath); err != nil {
			return c, fmt.Errorf("%s: %w", redirect, err)
		}
		c.generated = true
	}
	c.name, p.base = name, path.Dir(name)
	if name != "" {
		err = p.decode(name, &c.top)
	} else if o.Env != "" {
		err = errors.New("--env needs a wrangler.toml, wrangler.json or wrangler.jsonc")
	}
	return c, err
}

// decode reads a file in TOML, or in JSON with comments.
func (p *Project) decode(name string, into any) error {
	text, err := readText(p.files, name, maxConfig)
	if err != nil {
		return err
	}
	switch {
	case bytes.Count(text, []byte("["))+bytes.Count(text, []byte("{")) > maxBrackets:
		err = fmt.Errorf("it has more than %d lists and tables", maxBrackets)
	case path.Ext(name) == ".toml":
		text, err = fromTOML(text)
	default:
		text, err = hujson.Standardize(append(text, '\n'))
	}
	if err == nil {
		err = unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("%s: %.300s", name, strings.TrimPrefix(err.Error(), "hujson: "))
	}
	return nil
}

func fromTOML(text []byte) ([]byte, error) {
	var value map[string]any
	err := toml.Unmarshal(text, &value)
	if failure, is := errors.AsType[*toml.DecodeError](err); is {
		line, column := failure.Position()
		err = fmt.Errorf("line %d, column %d: %s", line, column, tomlflag.Describe(err, text))
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(value)
}

func unmarshal(text []byte, into any) error {
	err := json.Unmarshal(text, into)
	if wrong, is := errors.AsType[*json.UnmarshalTypeError](err); is {
		return fmt.Errorf("unexpected %s at %q", wrong.Value, strings.ToLower(wrong.Field))
	}
	return err
}

// read returns a file of at most limit bytes.
func read(files fs.FS, name string, limit int64) ([]byte, error) {
	file, err := files.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, limit+1))
	if int64(len(content)) > limit {
		return nil, fmt.Errorf("%s is larger than %d KiB", name, limit>>10)
	}
	return content, err
}

// readText is like read for a file that a person has saved, and which may have secrets.
func readText(files fs.FS, name string, limit int64) ([]byte, error) {
	content, err := read(files, name, limit)
	if err != nil {
		return nil, err
	}

	text, err := textfile.DecodeSecret(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

func (c config) environments() map[string]any {
	all, _ := c.top["env"].(map[string]any)
	return all
}

// section returns the options of one of wrangler's environments, or for "" the top level. As in
// wrangler, an environment inherits everything but variables and bindings.
func (c config) section(env string) (s section, err error) {
	s.all = maps.Clone(c.top)
	if own, exists := c.environments()[env].(map[string]any); exists {
		maps.DeleteFunc(s.all, func(key string, value any) bool {
			return key == "vars" || key == "define" || key != "assets" && isBinding(key, value)
		})
		maps.Copy(s.all, own)
	}
	delete(s.all, "env")
	text, err := json.Marshal(s.all)
	if err == nil {
		err = unmarshal(text, &s)
	}
	return s, err
}

// section holds the options that have an effect.
type section struct {
	Main, Tsconfig string
	Pages          string   `json:"pages_build_output_dir"`
	Date           string   `json:"compatibility_date"`
	Flags          []string `json:"compatibility_flags"`
	Assets         struct {
		Directory, Binding string
		HTML               string          `json:"html_handling"`
		NotFound           string          `json:"not_found_handling"`
		WorkerFirst        json.RawMessage `json:"run_worker_first"`
	}

	Define, Alias map[string]string
	JSXFactory    string `json:"jsx_factory"`
	JSXFragment   string `json:"jsx_fragment"`
	KeepNames     *bool  `json:"keep_names"`
	NoBundle      bool   `json:"no_bundle"`
	Rules         []struct {
		Type  string
		Globs []string
	}

	Vars     map[string]json.RawMessage
	Triggers struct{ Crons []string }
	D1       []database `json:"d1_databases"`
	KV       []store    `json:"kv_namespaces"`
	R2       []store    `json:"r2_buckets"`
	Site     struct{ Bucket string }

	all map[string]any
}

type database struct {
	Binding    string
	ID         string `json:"database_id"`
	Name       string `json:"database_name"`
	Migrations string `json:"migrations_dir"`
	Pattern    string `json:"migrations_pattern"`
}

type store struct {
	Binding, ID string
	Bucket      string `json:"bucket_name"`
}
