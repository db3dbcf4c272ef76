<?php

namespace App\Providers;

// The guide replaces this empty provider, which stands for the one of `make:provider`.
class ClusterProvider extends \Illuminate\Support\ServiceProvider
{
}
