package server

import (
	"fmt"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func fileInfoOf(f *inventory.File) api.FileInfo {
	info := api.FileInfo{Owner: "root", Mode: fmt.Sprintf("%04o", f.Permissions()), Secret: f.Secret, Template: f.Template, Link: f.Link != nil}
	info.Scope, info.Path = inventory.SplitFileName(f.Name)
	if f.Owner != nil {
		info.Owner = *f.Owner
	}
	return info
}
