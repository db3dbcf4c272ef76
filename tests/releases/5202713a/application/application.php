<?php

// The smallest Laravel application that can run the guide of the SQLite library. It returns the kernel.

use Illuminate\{Contracts, Foundation};

require 'Illuminate/autoload.php';
require 'app/Providers/ClusterProvider.php';

$app = new Foundation\Application(__DIR__);
$app->singleton(Contracts\Console\Kernel::class, Foundation\Console\Kernel::class);
$app->singleton(Contracts\Debug\ExceptionHandler::class, Foundation\Exceptions\Handler::class);
$kernel = $app->make(Contracts\Console\Kernel::class);
$kernel->bootstrap();
require 'routes/console.php';
return $kernel;
