// Package inputs records what a build reads from the image directory of an image, and tells later whether any of it has changed.
//
// A build learns about an image directory in only two ways: it looks a name up, or it lists a directory. A [Recorder] notes the answers,
// also for names that do not exist. As long as the image directory gives the same answers, the build would have the same result.
// Files are compared by their content, so a [Record] is valid on any file system, and for a copy of the image directory.
//
// All paths start with a slash at the root of the image directory, and lead through no symbolic link.
package inputs
