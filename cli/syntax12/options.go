package syntax12

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Options has the options of Luna 1.2 that set fields, with their short options. The prefixes of
// these options stay unique, because options for all newer fields are marked as modern.
var Options = map[string]string{
	"cluster": "nodeprefix:p nodedigits:d user path frontend_address frontend_port frontend_https server_port tracker_interval " +
		"tracker_min_interval tracker_maxpeers torrent_listen_port_min torrent_listen_port_max torrent_pidfile lweb_pidfile lweb_num_proc " +
		"cluster_ips named_include_file named_zone_dir comment:C",
	"network":  "ns_hostname ns_ip include rev_include comment:C",
	"osimage":  "path:p kernver:k kernopts:o dracutmodules:d kernmodules:m grab_exclude_list:e grab_filesystems:f comment:C",
	"bmcsetup": "user:u password:p userid:I netchannel:N mgmtchannel:M comment:C",
	"group":    "osimage:o domain:d bmcsetup:b torrent_if prescript partscript postscript comment:C",
	"switch":   "network:N ip:i read:r rw:w oid:o comment:C",
	"otherdev": "comment:C",
	"node":     "group:g mac switch:s port:p localboot:l setupbmc service comment:C",
}

// Modern marks options that Luna 1.2 did not have. A modern option never makes a shortened option
// of Luna 1.2 ambiguous.
func Modern(c *cobra.Command, options ...string) {
	for _, o := range options {
		if err := c.Flags().SetAnnotation(o, annotationModern, nil); err != nil {
			panic(err) // the option is not declared
		}
	}
}

// IsModern reports whether an option is marked by [Modern].
func IsModern(f *pflag.Flag) bool {
	_, modern := f.Annotations[annotationModern]
	return modern
}

const annotationModern = "modern"
