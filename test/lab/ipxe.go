package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/sleep"
)

// ipxe runs boot scripts like iPXE, on a machine without a user. A command that is not implemented fails, like in an
// iPXE binary without the command.
type ipxe struct {
	settings map[string]string
	// fetch downloads a file. Scripts are stored in memory, files with a name on disk. The download fails if no data
	// arrives for the time stall.
	fetch func(ctx context.Context, address, as string, stall time.Duration) (image, error)
	dhcp  func(ctx context.Context) error // requests a new lease
	out   io.Writer                       // output on the screen

	base    *url.URL // URL of the running script, for relative URLs
	script  []string // lines of the script
	next    int      // index of the next line
	images  []image
	choices []string // items of the menu
}

// image is a downloaded file.
type image struct {
	name   string
	path   string // on disk
	script string // text of a script
	args   string
	kernel bool
}

// Results of a script, in addition to success and errors.
var (
	errBoot   = errors.New("the kernel is started")
	errExit   = errors.New("exit")
	errReboot = errors.New("reboot")
	errEnd    = errors.New("the script that replaced it has ended")
)

// maxLines is the limit for infinite loops.
const maxLines = 10_000

// run downloads and runs a script. The error is errBoot if the script starts a kernel.
func (x *ipxe) run(ctx context.Context, address string) error {
	img, err := x.fetch(ctx, address, "", time.Minute)
	if err != nil {
		return err
	}
	return x.interpret(ctx, address, img.script)
}

// interpret runs a script.
func (x *ipxe) interpret(ctx context.Context, address, text string) error {
	if !strings.HasPrefix(text, "#!ipxe") {
		return fmt.Errorf("%s: not an iPXE script", address)
	}
	base, err := url.Parse(address)
	if err != nil {
		return err
	}
	x.base, x.next = base, 0
	x.script = strings.Split(strings.ReplaceAll(text, "\\\n", ""), "\n")
	for range maxLines {
		if x.next >= len(x.script) {
			return nil
		}
		line := x.script[x.next]
		x.next++
		if err := x.line(ctx, line); err != nil {
			return fmt.Errorf("%s: %q: %w", address, strings.Join(strings.Fields(line), " "), err)
		}
	}
	return fmt.Errorf("%s: %d lines were run, and no kernel: it goes round in circles", address, maxLines)
}

// line runs the commands of a line from left to right, with the operators || and &&. The script ends if the line fails.
func (x *ipxe) line(ctx context.Context, line string) error {
	words := strings.Fields(x.expand(line))
	if len(words) == 0 || strings.HasPrefix(words[0], ":") { // a label
		return nil
	}
	if i := slices.IndexFunc(words, func(w string) bool { return strings.HasPrefix(w, "#") }); i >= 0 {
		words = words[:i]
	}
	var err error
	for do, rest := true, words; ; {
		end := slices.IndexFunc(rest, func(w string) bool { return w == "||" || w == "&&" })
		command := rest
		if end >= 0 {
			command = rest[:end]
		}
		if do {
			if err = x.command(ctx, command); leaves(ctx, err) {
				return err
			}
		}
		if end < 0 {
			return err
		}
		do = (err == nil) == (rest[end] == "&&")
		rest = rest[end+1:]
	}
}

// leaves reports whether the script cannot handle the error with ||.
func leaves(ctx context.Context, err error) bool {
	return ctx.Err() != nil || errors.Is(err, errBoot) || errors.Is(err, errExit) ||
		errors.Is(err, errReboot) || errors.Is(err, errEnd)
}

// command runs one command. An empty command succeeds.
func (x *ipxe) command(ctx context.Context, words []string) error {
	if len(words) == 0 {
		return nil
	}
	options, args := split(words[1:])
	switch words[0] {
	case "kernel", "imgselect", "initrd", "imgfetch", "module":
		return x.load(ctx, words[0] == "kernel" || words[0] == "imgselect", options, args)
	case "chain":
		return x.chain(ctx, options, args)
	case "imgargs":
		img, err := x.find(args)
		if err == nil {
			img.args = strings.Join(args[1:], " ")
		}
		return err
	case "imgfree":
		x.images = slices.DeleteFunc(x.images, func(i image) bool { return len(args) == 0 || i.name == args[0] })
		return nil
	case "boot":
		img, err := x.find(args)
		if err != nil {
			return err
		}
		for i := range x.images {
			x.images[i].kernel = &x.images[i] == img
		}
		return errBoot
	case "exit":
		return errExit
	case "reboot":
		return errReboot
	case "goto":
		return x.jump(args)
	case "echo":
		fmt.Fprintln(x.out, strings.Join(args, " "))
		return nil
	case "sleep":
		seconds, err := number(args, 0)
		if err != nil {
			return err
		}
		return sleep.For(ctx, time.Duration(seconds)*time.Second)
	case "dhcp", "ifconf":
		return x.dhcp(ctx)
	case "ifopen", "iflinkwait", "sync":
		return nil
	case "menu", "item", "choose":
		return x.menu(ctx, words[0], options, args)
	}
	return x.setting(words[0], args)
}

// setting runs a command about variables. Types such as "name:int32" are ignored: each value is a string.
func (x *ipxe) setting(command string, args []string) error {
	if len(args) == 0 {
		if command == "isset" { // the value is empty, so expand has removed the argument
			return errors.New("it is not set")
		}
		return fmt.Errorf("%s: this machine cannot do that", command)
	}
	name, _, _ := strings.Cut(args[0], ":")
	switch command {
	case "set":
		x.settings[name] = strings.Join(args[1:], " ")
	case "clear":
		delete(x.settings, name)
	case "inc":
		by := 1
		if len(args) > 1 {
			var err error
			if by, err = number(args, 1); err != nil {
				return err
			}
		}
		was, _ := strconv.Atoi(x.settings[name]) // an empty value counts as 0
		x.settings[name] = strconv.Itoa(was + by)
	case "isset":
	case "iseq":
		if len(args) != 2 || args[0] != args[1] {
			return errors.New("they are not equal")
		}
	default: // sanboot, shell, config, read, prompt, params, ...
		return fmt.Errorf("%s: this machine cannot do that", command)
	}
	return nil
}

// load downloads a file: "kernel [--name N] [--timeout ms] URI [argument...]".
func (x *ipxe) load(ctx context.Context, kernel bool, options map[string]string, args []string) error {
	address, err := x.address(args)
	if err != nil {
		return err
	}
	name := options["name"]
	if name == "" {
		name = address.Path[strings.LastIndexByte(address.Path, '/')+1:]
	}
	img, err := x.fetch(ctx, address.String(), name, stallTime(options))
	if err != nil {
		fmt.Fprintf(x.out, "%s... %v\n", address, err)
		return err
	}
	fmt.Fprintf(x.out, "%s... ok\n", address)
	img.name, img.args, img.kernel = name, strings.Join(args[1:], " "), kernel
	x.images = slices.DeleteFunc(x.images, func(i image) bool { return i.name == name })
	x.images = append(x.images, img)
	return nil
}

// chain runs a second script. With --replace, the current script ends.
func (x *ipxe) chain(ctx context.Context, options map[string]string, args []string) error {
	address, err := x.address(args)
	if err != nil {
		return err
	}
	img, err := x.fetch(ctx, address.String(), "", stallTime(options))
	if err != nil {
		fmt.Fprintf(x.out, "%s... %v\n", address, err)
		return err
	}
	fmt.Fprintf(x.out, "%s... ok\n", address)
	base, script, next := x.base, x.script, x.next
	err = x.interpret(ctx, address.String(), img.script)
	if leaves(ctx, err) {
		return err
	}
	if _, replace := options["replace"]; replace {
		return errors.Join(errEnd, err) // the replaced script does not continue, also not after ||
	}
	x.base, x.script, x.next = base, script, next
	return err
}

// menu stores the items of a menu. After the timeout, "choose" selects the default.
func (x *ipxe) menu(ctx context.Context, command string, options map[string]string, args []string) error {
	switch {
	case command == "menu":
		x.choices = nil
	case command == "item":
		if len(args) > 0 {
			x.choices = append(x.choices, args[0])
		}
	case len(args) == 0 || len(x.choices) == 0:
		return errors.New("there is no menu to choose from")
	default:
		milliseconds, err := strconv.Atoi(options["timeout"])
		if err != nil || milliseconds == 0 {
			return errors.New("nobody is there to choose")
		}
		if err := sleep.For(ctx, time.Duration(milliseconds)*time.Millisecond); err != nil {
			return err
		}
		choice := options["default"]
		if choice == "" {
			choice = x.choices[0]
		}
		x.settings[args[0]] = choice
	}
	return nil
}

// jump continues after a label.
func (x *ipxe) jump(args []string) error {
	for i, line := range x.script {
		if len(args) > 0 && strings.TrimSpace(line) == ":"+args[0] {
			x.next = i + 1
			return nil
		}
	}
	return fmt.Errorf("there is no label %q", strings.Join(args, " "))
}

// find returns the image with the name, or the last kernel.
func (x *ipxe) find(args []string) (*image, error) {
	for i := range x.images {
		img := &x.images[len(x.images)-1-i]
		if (len(args) == 0 && img.kernel) || (len(args) > 0 && img.name == args[0]) {
			return img, nil
		}
	}
	return nil, fmt.Errorf("no image %q was loaded", strings.Join(args, " "))
}

// address returns the URL in the first argument.
func (x *ipxe) address(args []string) (*url.URL, error) {
	if len(args) == 0 {
		return nil, errors.New("no address was given")
	}
	return x.base.Parse(args[0])
}

var variable = regexp.MustCompile(`\$\{([^${}]*)\}`)

// expand replaces ${name} and ${name:format} by their values, inner expressions first.
func (x *ipxe) expand(line string) string {
	for variable.MatchString(line) {
		line = variable.ReplaceAllStringFunc(line, func(found string) string {
			name, format, _ := strings.Cut(found[2:len(found)-1], ":")
			value := x.settings[name]
			switch format {
			case "uristring":
				return url.QueryEscape(value)
			case "hexhyp":
				return strings.ReplaceAll(value, ":", "-")
			case "hexraw":
				return strings.ReplaceAll(value, ":", "")
			}
			return value
		})
	}
	return line
}

// valueOptions are the options with a value. Options with a different name are flags.
var valueOptions = []string{"name", "timeout", "default", "key", "configurator", "c"}

// split separates options and arguments: "--name x", "--name=x", "-n".
func split(words []string) (options map[string]string, args []string) {
	options = map[string]string{}
	for len(words) > 0 && strings.HasPrefix(words[0], "-") && len(words[0]) > 1 {
		name, value, given := strings.Cut(strings.TrimLeft(words[0], "-"), "=")
		words = words[1:]
		if !given && slices.Contains(valueOptions, name) && len(words) > 0 {
			value, words = words[0], words[1:]
		}
		options[name] = value
	}
	return options, words
}

// stallTime returns the maximum time without data: --timeout in milliseconds.
func stallTime(options map[string]string) time.Duration {
	if milliseconds, err := strconv.Atoi(options["timeout"]); err == nil && milliseconds > 0 {
		return time.Duration(milliseconds) * time.Millisecond
	}
	return time.Minute
}

func number(args []string, i int) (int, error) {
	if len(args) <= i {
		return 0, errors.New("a number is missing")
	}
	return strconv.Atoi(args[i])
}
