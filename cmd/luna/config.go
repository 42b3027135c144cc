package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/textfile"
)

// settings is the configuration of the agent. Each setting is a flag, an environment variable LUNA_* and a key of
// the configuration file, with the same name.
type settings struct {
	agent               config.Config
	file                string // empty: packagedFile, if the file exists
	bind, level, format string
	// source is the origin of each setting, for error messages: the command line, a variable, or a line of the
	// file.
	source map[string]string
}

// packagedFile is the default configuration file.
const packagedFile = "/etc/luna/agent.yaml"

func newSettings(version string) *settings {
	s := &settings{agent: config.Defaults(), source: map[string]string{}}
	s.agent.Version = version
	return s
}

// flags adds a flag for each setting.
func (s *settings) flags(f *pflag.FlagSet) {
	c := &s.agent
	f.StringVar(&s.file, "config", "", "configuration file (default "+packagedFile+", if the file exists)")
	f.StringVar(&c.Name, "name", "", "name of this head, unique and permanent (default: host name up to the first dot)")
	f.StringVar(&c.DataDir, "data-dir", c.DataDir, "directory for the data of the agent")
	f.StringVar(&c.Socket, "socket", c.Socket, "Unix socket for commands on this machine")
	f.StringVar(&s.bind, "bind", "", "address to listen on, reachable from the other heads (default all)")
	f.IntVar(&c.APIPort, "api-port", c.APIPort, "TCP port of the API, for users and heads (TLS)")
	f.IntVar(&c.HTTPPort, "http-port", c.HTTPPort, "TCP port for nodes (HTTP)")
	f.IntVar(&c.RaftPort, "raft-port", c.RaftPort, "TCP port of Raft")
	f.IntVar(&c.GossipPort, "gossip-port", c.GossipPort, "TCP and UDP port of gossip")
	f.IntVar(&c.TFTPPort, "tftp-port", c.TFTPPort, "UDP port of TFTP; -1 disables TFTP")
	f.IntVar(&c.DHCPPort, "dhcp-port", c.DHCPPort, "UDP port of DHCP; -1 disables DHCP")
	f.IntVar(&c.DNSPort, "dns-port", c.DNSPort, "UDP and TCP port of DNS; -1 disables DNS")
	f.IntVar(&c.SwarmPortMin, "swarm-port-min", c.SwarmPortMin, "first TCP port for the exchange of images")
	f.IntVar(&c.SwarmPortMax, "swarm-port-max", c.SwarmPortMax, "last TCP port for the exchange of images")
	f.StringSliceVar(&c.IPXEDirs, "ipxe-dir", nil, "directories with the iPXE boot loaders (default: directories of the distributions)")
	f.StringVar(&c.Installer, "installer", "", "static luna-install for the initrds (default: luna-install in the directory of this program, or "+c.Installer+")")
	f.StringVar(&c.WebCert, "web-cert", "", "certificate of the site for browsers, in PEM (default: the certificate of the cluster)")
	f.StringVar(&c.WebKey, "web-key", "", "private key of web-cert, in PEM")
	f.BoolVar(&c.Witness, "witness", false, "only vote, without images and nodes: the third voter for a site with two heads")
	f.StringVar(&s.level, "log-level", "info", "debug, info, warn or error")
	f.StringVar(&s.format, "log-format", "text", "text or json")
}

// load sets the flags that are missing on the command line from the environment and from the configuration file.
// load returns every error of the configuration, with the origin of the setting.
func (s *settings) load(flags *pflag.FlagSet) error {
	values, err := readConfig(flags, s.file)
	errs := []error{err}
	flags.VisitAll(func(f *pflag.Flag) {
		variable := "LUNA_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		v := setting{source: "variable " + variable}
		var found bool
		if v.text, found = os.LookupEnv(variable); !found {
			v, found = values[f.Name]
		}
		switch {
		case f.Changed:
			s.source[f.Name] = commandLine
		case f.Name == "config": // readConfig handles the flag
		case found:
			s.source[f.Name] = v.source
			if flags.Set(f.Name, v.text) != nil {
				errs = append(errs, fmt.Errorf("%s: %s: '%s' is %s", v.source, f.Name, v.text, typeErrors[f.Value.Type()]))
				_ = f.Value.Set(f.DefValue) // a list may contain a part of the invalid value
			}
		}
	})
	return errors.Join(append(errs, s.complete())...)
}

// commandLine is the source of a setting from the command line.
const commandLine = "command line"

// typeErrors describes an invalid value, by the type of the flag.
var typeErrors = map[string]string{"int": "not a number", "bool": "neither true nor false"}

// complete sets the configuration of the agent from the flags, adds the defaults and checks the result.
func (s *settings) complete() error {
	var errs []error
	c := &s.agent
	if s.bind != "" {
		var err error
		if c.Bind, err = netip.ParseAddr(s.bind); err != nil {
			errs = append(errs, s.settingError("bind", fmt.Errorf("'%s' is not an IP address", s.bind)))
		}
	}
	if parseLevel(s.level) == nil {
		errs = append(errs, s.settingError("log-level", fmt.Errorf("'%s' is none of debug, info, warn, error", s.level)))
	}
	if s.format != "text" && s.format != "json" {
		errs = append(errs, s.settingError("log-format", fmt.Errorf("'%s' is none of text, json", s.format)))
	}
	for key, path := range map[string]*string{"data-dir": &c.DataDir, "socket": &c.Socket, "installer": &c.Installer} {
		// Only the command line has a useful working directory. For a file or a variable, systemd sets the
		// directory.
		if abs, err := filepath.Abs(*path); err == nil && *path != "" && s.source[key] == commandLine {
			*path = abs
		}
	}
	c.Name = cmp.Or(c.Name, shortHostname())
	c.Installer = cmp.Or(c.Installer, installer(config.Defaults().Installer))
	for _, invalid := range c.Check() {
		errs = append(errs, s.settingError(invalid.Key, invalid.Err, invalid.Beside))
	}
	return errors.Join(errs...)
}

// settingError adds the origin of the setting to the error. If the setting has the default value, the origin of the
// conflicting setting is used.
func (s *settings) settingError(key string, err error, conflicting ...string) error {
	for _, name := range append([]string{key}, conflicting...) {
		if source := s.source[name]; source != "" {
			return fmt.Errorf("%s: %s: %w", source, key, err)
		}
	}
	return fmt.Errorf("%s: %w", key, err)
}

func shortHostname() string {
	host, _ := os.Hostname() // after an error, Check requires a name in the configuration
	short, _, _ := strings.Cut(host, ".")
	return short
}

// installer returns the path of luna-install in the directory of the running program, as after `make build`.
// Otherwise installer returns the path from the package.
func installer(packaged string) string {
	if self, err := os.Executable(); err == nil {
		built := filepath.Join(filepath.Dir(self), "luna-install")
		if _, err := os.Stat(built); err == nil {
			return built
		}
	}
	return packaged
}

// setting is the value of a key, with the file and the line.
type setting struct{ text, source string }

// maxConfig limits the configuration file, in bytes.
const maxConfig = 1 << 20

// readLimited returns the content of a file of at most maxConfig bytes.
func readLimited(file string) ([]byte, error) {
	b, err := bounded.ReadFile(file, maxConfig)
	if errors.Is(err, bounded.ErrTooLong) {
		return nil, fmt.Errorf("%s is longer than %d MB: name a file such as %s", file, maxConfig>>20, packagedFile)
	}
	if err != nil {
		return nil, err
	}
	return textfile.Read(file, b)
}

// readConfig returns the settings of the configuration file by their keys. A missing default file is no error.
func readConfig(flags *pflag.FlagSet, file string) (map[string]setting, error) {
	file = cmp.Or(file, os.Getenv("LUNA_CONFIG"))
	required := file != ""
	file = cmp.Or(file, packagedFile)
	b, err := readLimited(file)
	if errors.Is(err, os.ErrNotExist) && !required {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the configuration: %w", err)
	}
	var doc, second yaml.Node
	documents := yaml.NewDecoder(bytes.NewReader(b))
	if err := documents.Decode(&doc); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if err := documents.Decode(&second); err == nil {
		return nil, fmt.Errorf("%s:%d: a second YAML document begins here and would be ignored: remove the line ---", file, second.Line)
	}
	values := map[string]setting{}
	if len(doc.Content) == 0 {
		return values, nil
	}
	root := doc.Content[0]
	if root.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("%s:%d: expected lines of the form \"key: value\"", file, root.Line)
	}
	var errs []error
	for i := 0; i+1 < len(root.Content); i += 2 {
		key, value := root.Content[i], root.Content[i+1]
		source := fmt.Sprintf("%s:%d", file, key.Line)
		first, duplicate := values[key.Value]
		switch {
		case slices.Contains([]string{"config", "check", "help"}, key.Value) || flags.Lookup(key.Value) == nil:
			errs = append(errs, fmt.Errorf("%s: unknown key '%s'", source, key.Value))
		case duplicate:
			errs = append(errs, fmt.Errorf("%s: '%s' was given before, in %s", source, key.Value, first.source))
		case value.Kind == yaml.ScalarNode && value.Tag != "!!null":
			values[key.Value] = setting{value.Value, source}
		case value.Kind == yaml.SequenceNode && !slices.ContainsFunc(value.Content, func(item *yaml.Node) bool { return item.Kind != yaml.ScalarNode }):
			items := lists.Map(value.Content, func(item *yaml.Node) string { return item.Value })
			values[key.Value] = setting{strings.Join(items, ","), source}
		default:
			errs = append(errs, fmt.Errorf("%s: '%s' needs a plain value", source, key.Value))
		}
	}
	return values, errors.Join(errs...)
}

// parseLevel returns the log level with the name, or nil for an unknown name.
func parseLevel(name string) *slog.Level {
	var l slog.Level
	if !slices.Contains([]string{"debug", "info", "warn", "error"}, strings.ToLower(name)) || l.UnmarshalText([]byte(name)) != nil {
		return nil
	}
	return &l
}
