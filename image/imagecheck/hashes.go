package imagecheck

import "strings"

// optionalHashes are the prefixes of the password hashes that not each libcrypt has: bcrypt, scrypt and yescrypt. See crypt(5).
var optionalHashes = []string{"$2a$", "$2b$", "$2y$", "$7$", "$gy$", "$y$"}

// MissingHashes returns the prefixes of the password hashes that the libcrypt of an image directory cannot verify. The library has the prefix
// of each of its methods as a string. The result is nil for an unknown library.
func MissingHashes(dir string) (missing []string) {
	t := imageDir(dir)
	var names []string
	for _, pattern := range []string{"usr/lib64/", "lib64/", "usr/lib/*/", "lib/*/", "usr/lib/"} {
		names = append(names, t.glob("/", pattern+"libcrypt.so.2")...)
		names = append(names, t.glob("/", pattern+"libcrypt.so.1")...)
	}
	library := t.read(names...)
	if !strings.Contains(library, "$6$\x00") {
		return nil
	}
	for _, prefix := range optionalHashes {
		if !strings.Contains(library, prefix+"\x00") {
			missing = append(missing, prefix)
		}
	}
	return missing
}
