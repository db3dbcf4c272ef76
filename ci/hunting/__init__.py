"""The parts of ci/hunt."""
