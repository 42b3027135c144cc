package api

import (
	"fmt"

	"github.com/clustervision/luna/inventory"
)

// FileInfo describes a file without its content and its size.
type FileInfo struct {
	Path     string `json:"path"`
	Scope    string `json:"scope" doc:"nodes that get the file; empty for all nodes"`
	Owner    string `json:"owner"`
	Mode     string `json:"mode" doc:"permissions in octal"`
	Secret   bool   `json:"secret"`
	Template bool   `json:"template"`
	Link     bool   `json:"link" doc:"the file is a symbolic link"`
}

func fileInfoOf(f *inventory.File) FileInfo {
	info := FileInfo{Owner: "root", Mode: fmt.Sprintf("%04o", f.Permissions()), Secret: f.Secret, Template: f.Template, Link: f.Link != nil}
	info.Scope, info.Path = inventory.SplitFileName(f.Name)
	if f.Owner != nil {
		info.Owner = *f.Owner
	}
	return info
}
