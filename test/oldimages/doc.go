// Package oldimages boots the image versions that each release has built, with the installer of this source and without a new build.
// Package arm64 has the case for that architecture.
package oldimages
