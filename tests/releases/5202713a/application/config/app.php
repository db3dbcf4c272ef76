<?php

use Illuminate\Support\Facades;

return [
    'env' => 'local',
    'aliases' => ['Artisan' => Facades\Artisan::class, 'DB' => Facades\DB::class],
    'providers' => [
        Illuminate\Cache\CacheServiceProvider::class,
        Illuminate\Database\DatabaseServiceProvider::class,
        Illuminate\Filesystem\FilesystemServiceProvider::class,
        Illuminate\Foundation\Providers\ConsoleSupportServiceProvider::class,
        Illuminate\Queue\QueueServiceProvider::class,
        App\Providers\ClusterProvider::class,
    ],
];
