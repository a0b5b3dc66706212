package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"trivet/format/textfile"
	"trivet/node/config"
	"trivet/node/control"
)

// Declared builds a command from the spec of a control operation. The request contains only the
// fields that are given on the command line or have a default tag, and text prints the result.
// Arguments in brackets are optional. The tag cli:"verbatim" leaves the check of an address or a
// domain to the node, and cli:"lower" converts an argument to lower case.
func Declared[In, Out any](
	c *Invocation, spec control.Spec[In, Out], text func(io.Writer, Out),
) *cobra.Command {
	return DeclaredWithCheck(c, spec, text, func(Out) error { return nil })
}

// DeclaredAs is like [Declared] for an operation that has no spec of its own. use is the name of the
// command, followed by the synopsis of its arguments.
func DeclaredAs[In, Out any](
	c *Invocation, operation, use, summary string, text func(io.Writer, Out),
) *cobra.Command {
	_, args, _ := strings.Cut(use, " ")
	cmd := Declared(c, control.Spec[In, Out]{Name: operation, Args: args, Summary: summary}, text)
	cmd.Use = use
	return cmd
}

// DeclaredWithCheck is like [Declared], but the result may be a partial failure: the command prints
// the result and then returns the error from check.
func DeclaredWithCheck[In, Out any](
	c *Invocation, spec control.Spec[In, Out], text func(io.Writer, Out), check func(Out) error,
) *cobra.Command {
	fields, names := control.Fields(reflect.TypeFor[In]()), strings.Fields(spec.Args)
	most := len(names)
	if strings.HasSuffix(spec.Args, "...") {
		most = Unlimited
	}
	use := strings.TrimSpace(spec.Name[strings.LastIndexByte(spec.Name, '.')+1:] + " " + spec.Args)
	least := len(names) - strings.Count(spec.Args, "[")
	cmd := Command(use, spec.Summary, least, most, nil)
	parameters := make([]parameter, len(fields))
	for i, f := range fields {
		parameters[i].Field = f
		if i < len(names) {
			parameters[i].argument = names[i]
		} else {
			parameters[i].addFlag(cmd.Flags())
		}
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		request, err := c.request(parameters, args)
		if err != nil {
			return err
		}
		out, err := spec.Ask(cmd.Context(), control.NewClient(c.Dir), request)
		if err != nil {
			return err
		}
		return cmp.Or(c.Print(out, func(w io.Writer) { text(w, out) }), check(out))
	}
	return cmd
}

// PrintRemoved prints what was removed, and the places that referred or still refer to it.
func PrintRemoved(w io.Writer, r control.Removed) {
	fmt.Fprintf(w, "%s is removed\n", r.Removed)
	if r.Mentions == nil {
		return
	}
	for _, item := range r.Mentions.Passed {
		fmt.Fprintf(w, "  others keep: %s\n", item)
	}
	for _, item := range r.Mentions.Lost {
		fmt.Fprintf(w, "  others lose: %s\n", item)
	}
	for _, place := range r.Mentions.Cleared {
		fmt.Fprintf(w, "  no longer: %s\n", place)
	}
	for _, place := range r.Mentions.Remaining {
		fmt.Fprintf(w, "  still: %s\n", place)
	}
	if len(r.Mentions.Remaining) > 0 {
		fmt.Fprintln(w, "Update the remaining references before the name is given to somebody else.")
	}
}

// parameter maps a request field to a positional argument or a flag.
type parameter struct {
	control.Field
	argument string
	flag     *pflag.Flag
}

func (p *parameter) is(how string) bool { return p.Tag.Get("cli") == how }

func (p *parameter) kind() reflect.Kind {
	if p.Type.Kind() == reflect.Pointer {
		return p.Type.Elem().Kind()
	}
	return p.Type.Kind()
}

func (p *parameter) list() bool { return p.Type == reflect.TypeFor[[]string]() }

func (p *parameter) duration() bool { return p.Type == reflect.TypeFor[time.Duration]() }

func (p *parameter) addFlag(flags *pflag.FlagSet) {
	name, help := strings.ReplaceAll(p.Key, "_", "-"), p.Tag.Get("help")
	switch {
	case p.is("stdin"):
		name += "-stdin"
		flags.Bool(name, false, "read "+help+" from standard input")
	case p.is("file"):
		flags.String(name, "", "`file` with the "+help)
	case p.list():
		flags.StringArray(name, nil, help+`; may be repeated; "": none`)
	case p.kind() == reflect.Bool:
		flags.Bool(name, false, help)
	case p.duration():
		flags.Duration(name, 0, help)
	case p.kind() == reflect.Int:
		flags.Int(name, 0, help)
	case p.kind() == reflect.Int64:
		flags.Int64(name, 0, help)
	default:
		flags.String(name, "", help)
	}
	p.flag = flags.Lookup(name)
	if value := p.Tag.Get("default"); value != "" {
		p.flag.DefValue = value
		if err := p.flag.Value.Set(value); err != nil {
			panic(err) // the tag is part of the program
		}
	}
}

// given returns the parameter's values on the command line, or nil if it was not given.
func (p *parameter) given(args []string, position int) []string {
	switch {
	case p.flag == nil && position >= len(args):
		return nil
	case p.flag == nil && p.list():
		return args[position:]
	case p.flag == nil:
		return args[position : position+1]
	case !p.flag.Changed && p.Tag.Get("default") == "", p.is("stdin") && p.flag.Value.String() == "false":
		return nil
	case p.list():
		return p.flag.Value.(pflag.SliceValue).GetSlice()
	}
	return []string{p.flag.Value.String()}
}

func (c *Invocation) request(parameters []parameter, args []string) (map[string]any, error) {
	request := map[string]any{}
	for i, p := range parameters {
		list := []any{}
		for _, text := range p.given(args, i) {
			value, err := c.value(p, text)
			if err != nil {
				return nil, err
			}
			request[p.Key] = value
			if text != "" {
				list = append(list, value)
			}
			if p.list() {
				request[p.Key] = list
			}
		}
	}
	return request, nil
}

func (c *Invocation) value(p parameter, text string) (any, error) {
	switch {
	case p.is("stdin"):
		secret, err := ReadPassword(c.In)
		if err == nil && secret == "" {
			err = config.Usagef("--%s: standard input is empty", p.flag.Name)
		}
		return secret, err
	case p.is("file") && text != "":
		data, err := c.readFile(text)
		if err != nil || p.kind() != reflect.String {
			return data, err
		}
		if data, err = textfile.DecodeSecret(data); err != nil {
			return nil, fmt.Errorf("%s: %w", text, err)
		}
		return string(data), nil
	case p.is("verbatim"):
		return text, nil
	case p.is("lower"):
		return strings.ToLower(text), nil
	case strings.HasSuffix(p.argument, "DOMAIN"):
		domain, err := DomainArgument(text)
		return domain.Name, err
	case p.is("recipient"):
		return RecipientArgument(text)
	case p.is("new"):
		return NewAddressArgument(text)
	case p.argument == "ADDRESS":
		return AddressArgument(text)
	case p.kind() == reflect.Bool:
		return text == "true", nil
	case p.duration():
		return time.ParseDuration(text)
	case p.kind() == reflect.Int, p.kind() == reflect.Int64:
		return NumberArgument(text)
	}
	return text, nil
}

// NumberArgument reads a whole number.
func NumberArgument(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, config.Usagef("%q is not a whole number", text)
	}
	return n, nil
}

// maxFile is the size of the largest file that fits into a request once encoded in Base64.
const maxFile = 750 << 10

// readFile reads a file of at most maxFile bytes, or standard input if path is "-".
func (c *Invocation) readFile(path string) ([]byte, error) {
	in := c.In
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	data, err := io.ReadAll(io.LimitReader(in, maxFile+1))
	if len(data) > maxFile {
		err = errors.New(path + " is larger than 750 KiB; split it")
	}
	return data, err
}
